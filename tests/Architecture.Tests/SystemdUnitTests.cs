using System.Diagnostics;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: systemd restarts a node where that helps, and nowhere else. Method: the unit's exit codes against those of the code, and systemd's own check.
/// </summary>
public sealed class SystemdUnitTests
{
    private static readonly string UnitPath = Repository.PathOf("infra", "systemd", "quicksilver@.service");

    /// <summary>Codes after which a restart changes nothing, or harms.</summary>
    private static readonly int[] NeedPerson =
    [
        ExitCode.Configuration, ExitCode.Storage, ExitCode.ForeignData, ExitCode.NeedsRepair, ExitCode.PortInUse, ExitCode.FormationRefused,
    ];

    private static readonly int[] Restart = [ExitCode.Error, ExitCode.MemberRemoved, ExitCode.DeclaredDead];

    [Fact]
    public void Unit_handles_every_exit_code_of_a_node()
    {
        var codes = typeof(ExitCode).GetFields().Where(field => field.IsLiteral).Select(field => (int)field.GetRawConstantValue()!).Order();
        Assert.Equal(codes, NeedPerson.Concat(Restart).Append(ExitCode.Ok).Order());

        var line = File.ReadLines(UnitPath).Single(line => line.StartsWith("RestartPreventExitStatus=", StringComparison.Ordinal));
        Assert.Equal(NeedPerson.Order(), line.Split('=')[1].Split(' ').Select(int.Parse).Order());
        Assert.Contains("Restart=on-failure", File.ReadLines(UnitPath));
        Assert.Contains("StartLimitIntervalSec=0", File.ReadLines(UnitPath));
        Assert.Contains("Environment=QUICKSILVER_RETRY_EXIT_CODE=75", File.ReadLines(UnitPath));
        Assert.DoesNotContain(75, codes);
    }

    [Fact]
    [Trait(Tier.Name, Tier.Integration)]
    public async Task Unit_passes_the_check_of_systemd()
    {
        var analyze = Needs.Program("systemd-analyze", "systemd");

        // A program that is there, in place of the published node.
        using var directory = new TempDirectory();
        var unit = directory.Sub("quicksilver@.service");
        var text = await File.ReadAllTextAsync(UnitPath, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(unit, text.Replace("/opt/quicksilver/Quicksilver.Orleans.Silo", "/bin/true", StringComparison.Ordinal), TestContext.Current.CancellationToken);
        using var check = Process.Start(new ProcessStartInfo(analyze, ["verify", "--man=no", unit]) { RedirectStandardError = true })!;
        var complaints = await check.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await check.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.Equal((0, ""), (check.ExitCode, complaints));
    }
}
