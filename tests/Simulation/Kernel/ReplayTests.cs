using System.Globalization;
using Quicksilver.Simulation.Hub;
using Quicksilver.Simulation.Replication;
using Quicksilver.Simulation.Shards;
using Quicksilver.Testing;

namespace Quicksilver.Simulation;

/// <summary>
/// Goal: a seed that failed can be told again: it is the same history in every process. Method: the hash of all that happened, here and in
/// processes of their own, of a hub, of a tree and, in the long test, of a sharded region.
/// </summary>
public sealed class ReplayTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task A_seed_is_the_same_history_in_two_processes() => CompareAsync(Replay.FirstBulkSeed + 7);

    [Fact(Explicit = true)]
    public async Task Many_seeds_are_the_same_histories_in_two_processes()
    {
        for (var seed = 77; seed < 77 + Soak.Rounds(20); seed++)
        {
            await CompareAsync(seed, withShards: true);
        }
    }

    private static async Task CompareAsync(int seed, bool withShards = false)
    {
        using var directory = new TempDirectory();
        string[] here = [HubSimulation.Run(seed, directory.Path).TraceHash, ReplicationSimulation.Run(seed).TraceHash, .. withShards ? [ShardSimulation.Run(seed).TraceHash] : Array.Empty<string>()];
        await using var child = ChildProcess.Start(
            "Simulation", "Simulation",
            [
                "-explicit", "only", "-noColor", "-showLiveOutput", "-method", $"*.{nameof(HubSimulationTests.One_history_is_told)}",
                "-method", $"*.{nameof(ReplicationSimulationTests.One_tree_is_told)}",
                .. withShards ? ["-method", $"*.{nameof(ShardSimulationTests.One_region_is_told)}"] : Array.Empty<string>(),
            ],
            new Dictionary<string, string> { [Replay.SeedVariable] = seed.ToString(CultureInfo.InvariantCulture) });
        Assert.Equal(0, await child.WaitAsync(Stop, TimeSpan.FromMinutes(5)));
        var there = child.Output.Split('\n').Where(line => line.Contains(Replay.HashLine, StringComparison.Ordinal))
            .Select(line => line[(line.IndexOf(Replay.HashLine, StringComparison.Ordinal) + Replay.HashLine.Length)..].Trim()).ToHashSet();
        Assert.True(there.SetEquals(here), $"Seed {seed} was {string.Join(" and ", here)} here, and {string.Join(" and ", there)} in another process.");
    }
}
