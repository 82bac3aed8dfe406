using Quicksilver.Cluster.Tests.Joining;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a machine that a release has set up needs only the new programs. Method: the released <c>init</c> and
/// <c>join</c> write the files, and the released nodes run. Today's nodes and qs then take their place.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class JoinedMachineTests
{
    private const string Hub0 = "10.0.0.1", Hub1 = "10.0.0.2", Eu0 = "10.1.0.1", Eu1 = "10.1.0.2";

    public static IEnumerable<TheoryDataRow<string>> Builds =>
        ReleasedBuild.Rows(ReleasedBuild.Names.Where(ReleasedBuild.HasMachineSetup));

    [Theory]
    [MemberData(nameof(Builds))]
    public async Task Nodes_start_from_the_files_that_the_released_init_and_join_wrote(string name)
    {
        using var released = new ReleasedBuild(name);
        await using var machines = new Machines(network: 210);
        machines.Install(released.PathOf("Quicksilver.Orleans.Silo"), released.PathOf("qs"));
        await machines.RunAsync(Hub0, $"quicksilver init prod --address {Hub0}");
        await machines.JoinAsync(Hub1, "--hub", at: Hub0);
        await machines.JoinAsync(Eu0, "--region eu", at: Hub0);
        await machines.RunAsync(Hub0, "qs keyspace create shop; qs put shop before released");
        var invitation = (await machines.RunAsync(Hub0, "qs invite --region eu")).Trim();
        await ReadAsync(Eu0, "before", "released");
        Assert.False(await RunsTodaysBuildAsync());

        // Today's commands ask the released hub, and find nothing to do in the released files.
        machines.Install(HostPrograms.Node, HostPrograms.Qs);
        foreach (var (machine, command) in new[] { (Hub0, "quicksilver init prod"), (Hub1, "quicksilver init prod"), (Eu0, invitation) })
        {
            var repeated = await machines.TryAsync(machine, command);
            Assert.Equal(("Nothing was changed.", ""), (repeated.Success().Trim().Split('\n')[^1], repeated.Errors.Trim()));
            Assert.Contains("/bin/quicksilver --config", repeated.Output, StringComparison.Ordinal);
        }

        await machines.KillAsync(Hub0, Hub1, Eu0);
        await machines.StartAsync(Hub0, Hub1, Eu0);

        await machines.RunAsync(Hub1, "qs put shop after today");
        await ReadAsync(Eu0, "before", "released");
        await ReadAsync(Eu0, "after", "today");
        Assert.True(await RunsTodaysBuildAsync());

        // The stored authority still signs, and the token of the release is still valid.
        await machines.RunAsync(Eu1, invitation.Replace(" ADDRESS", $" {Eu1}", StringComparison.Ordinal));
        await ReadAsync(Eu1, "after", "today");
        await machines.SeeAsync(Hub0, "qs verify", verified => verified.Code == 0);

        async Task<bool> RunsTodaysBuildAsync()
        {
            var version = typeof(JoinedMachineTests).Assembly.GetName().Version!.ToString(3);
            var status = await machines.TryAsync(Hub0, "qs status --json");
            return status.Output.Contains($"\"version\":\"{version}", StringComparison.Ordinal);
        }

        Task ReadAsync(string machine, string key, string value) =>
            machines.SeeAsync(Hub0, $"qs get shop {key} -g {machine}:30000", read => read.Output.Trim() == value);
    }
}
