using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: the files of a service are brought up to date, and an operator's edits stay. Method: their texts, without
/// systemd.
/// </summary>
public sealed class ServiceFilesTests
{
    private static readonly string s_released = File.ReadAllText(Repository.PathOf("tests/Hosting.Tests/Setup/unit-0.6.service"));

    [Fact]
    public void A_released_unit_is_updated_and_keeps_its_command()
    {
        var unit = s_released.Replace(SystemdService.ProgramOfUnit, "ExecStart=/srv/node", StringComparison.Ordinal);
        Assert.Equal(UnitFile.Make("/srv/node"), UnitFile.Update(unit));
        Assert.Equal(UnitFile.Make("/srv/link"), UnitFile.Update(unit, "/srv/link"));
    }

    [Fact]
    public void The_unit_of_the_last_release_is_updated() => Assert.Equal(
        UnitFile.Make("/srv/node"),
        UnitFile.Update(File.ReadAllText(Repository.PathOf("tests/Hosting.Tests/Setup/unit-0.7.service")), "/srv/node"));

    [Fact]
    public void An_edited_or_masked_unit_is_kept() => Assert.All(
        [s_released.Replace("RestartSec=2s", "RestartSec=9s", StringComparison.Ordinal), $"{s_released}# Ours.\n", ""],
        unit => Assert.Equal(unit, UnitFile.Update(unit, "/srv/link")));

    [Fact]
    public void A_variable_is_set_in_the_line_that_counts()
    {
        const string Kept = "#Quicksilver__Ports__Http=1\nQuicksilver__Ports__Http=2\nOTHER=x\n";
        Assert.Equal(
            $"{Kept}QUICKSILVER__PORTS__HTTP='4'\n", SettingsText.SetVariable($"{Kept}QUICKSILVER__PORTS__HTTP=3", new("Ports:Http", "4")));
        Assert.Equal($"{Kept}Quicksilver__Ports__Silo='5'\n", SettingsText.SetVariable(Kept, new("Ports:Silo", "5")));
        Assert.Equal(
            "#Quicksilver__Ports__Http=1\nOTHER=x\n",
            SettingsText.SetVariable($"{Kept}QUICKSILVER__PORTS__HTTP=3", new("Ports:Http", null)));
    }
}
