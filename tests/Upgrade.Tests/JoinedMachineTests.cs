using System.Globalization;
using Quicksilver.Processes.Tests.Joining;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a machine that a release has set up needs only the new programs. Method: today's nodes and qs run on the files that
/// <c>Released/record-machines.sh</c> has recorded. Their clock shows the time of the recording, because certificates and tokens expire.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class JoinedMachineTests
{
    private const string Hub0 = "10.0.0.1", Hub1 = "10.0.0.2", Eu0 = "10.1.0.1", Eu1 = "10.1.0.2";

    public static TheoryData<string> Builds => [.. ReleasedBuild.Names.Where(ReleasedBuild.HasMachineSetup)];

    [Theory]
    [MemberData(nameof(Builds))]
    public async Task Nodes_start_from_the_files_that_the_released_init_and_join_wrote(string name)
    {
        Assert.SkipWhen(WallClocks.Missing is not null, $"This needs {WallClocks.Missing}.");
        using var directory = new TempDirectory();
        using var clocks = new WallClocks(directory.Path);

        // The library's workaround for monotonic waits would make every command several times slower.
        await using var machines = new Machines(network: 210) { Under = [.. clocks.Under("all")] };
        var homes = Path.GetDirectoryName(machines.PathOf(Hub0))!;
        Unpack(name, homes);
        var recorded = DateTimeOffset.FromUnixTimeSeconds(long.Parse(Read(homes, "time"), CultureInfo.InvariantCulture));
        clocks.Set("all", recorded.AddMinutes(1) - TimeProvider.System.GetUtcNow());
        var invitation = Read(homes, "invitation");

        await machines.BootAsync(Hub0, Hub1, Eu0);
        await machines.RunAsync(Hub1, "qs put shop after today");
        await ReadAsync(Eu0, "before", "released");
        await ReadAsync(Eu0, "after", "today");

        // The step of the upgrade ties each administrator's certificate to its machine. After that, today's commands find nothing to do.
        foreach (var machine in new[] { Hub0, Hub1 })
        {
            Assert.EndsWith("Changed: files of qs.", (await machines.TryAsync(machine, "quicksilver init prod")).Success().Trim(), StringComparison.Ordinal);
        }

        foreach (var (machine, command) in new[] { (Hub0, "quicksilver init prod"), (Hub1, "quicksilver init prod"), (Eu0, invitation) })
        {
            var repeated = await machines.TryAsync(machine, command);
            Assert.Equal(("Nothing was changed.", ""), (repeated.Success().Trim().Split('\n')[^1], repeated.Errors.Trim()));
            Assert.Contains("/bin/quicksilver --config", repeated.Output, StringComparison.Ordinal);
        }

        // The stored authority still signs, and the token of the release is still valid.
        await machines.RunAsync(Eu1, invitation.Replace(" ADDRESS", $" {Eu1}", StringComparison.Ordinal));
        await ReadAsync(Eu1, "after", "today");
        await machines.SeeAsync(Hub0, "qs verify", verified => verified.Code == 0);

        Task ReadAsync(string machine, string key, string value) =>
            machines.SeeAsync(Hub0, $"qs get shop {key} -g {machine}:30000", read => read.Output.Trim() == value);
    }

    /// <summary>Some files have full paths, which begin with the folder of the recording.</summary>
    private static void Unpack(string name, string homes)
    {
        ReleasedBuild.Unpack(name, "machines", homes);
        var root = Read(homes, "root");
        var files = Directory.GetFiles(homes, "*", SearchOption.AllDirectories);
        foreach (var file in files.Where(path => Path.GetFileName(path) is "settings.json" or "members-file" or "admin.pem"))
        {
            File.WriteAllText(file, File.ReadAllText(file).Replace(root, homes, StringComparison.Ordinal));
        }
    }

    private static string Read(string homes, string file) => File.ReadAllText(Path.Combine(homes, file)).Trim();
}
