using System.Collections.Concurrent;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Replication;

/// <summary>
/// Goal: whatever nodes, disks and ways do, each replica shows a prefix of the hub's log, or of some keyspaces exactly what the hub had of them,
/// applies each record once, ends level when all has healed, and pulls from where it should. Method: seeded histories of a simulated tree on
/// virtual time, with the state machines of the product; a seed is a history.
/// </summary>
public sealed class ReplicationSimulationTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Histories_of_a_tree_keep_every_promise() => await RunAsync(1, 100);

    [Fact(Explicit = true)]
    public async Task Many_histories_of_a_tree_keep_every_promise() => await RunAsync(1_000, 1_000 * Soak.Rounds(20));

    private static async Task RunAsync(int first, int count)
    {
        var counts = new ConcurrentDictionary<string, int>();
        await Parallel.ForEachAsync(Enumerable.Range(first, count), Stop, (seed, _) =>
        {
            var outcome = ReplicationSimulation.Run(seed);
            Assert.True(outcome.Wrong.Count == 0, $"Seed {seed}: {string.Join("; ", outcome.Wrong)}. {Replay.Command(seed, nameof(One_tree_is_told))}");
            foreach (var (what, times) in outcome.Counts)
            {
                counts.AddOrUpdate(what, times, (_, before) => before + times);
            }

            return ValueTask.CompletedTask;
        });

        TestContext.Current.TestOutputHelper?.WriteLine(string.Join("\n", counts.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair => $"{pair.Key}: {pair.Value}")));

        // Histories in which nothing happens prove nothing.
        foreach (var what in new[]
        {
            "open: Open", "open: TooOld", "open: SourceBehind", "open: Cycle", "open: Unavailable", "page: SessionLost", "pages refused", "bootstraps",
            "copies gone on with", "cuts", "losses of power with records", "new disks", "records damaged", "links lost in silence", "left: Failing",
            "left: Cycle", "better sources", "egress counted", "keyspaces dropped", "keyspaces created again", "keyspaces let go", "keyspaces added",
            "open: NotHeld", "copies that were not held", "copies of parts begun", "sessions at parts", "positions that a part does not know",
            "parts read by keyspace", "parts cut between records", "pages that only say how far", "pages applied in part",
            "restarts for other keyspaces when nothing is wrong", "pages compressed", "early failovers",
            "pauses", "low disks", "pages dropped for a pause", "pages dropped for a low disk", "lags heard during a pause",
            "snapshots ended by a pause", "paused upstreams left", "links dropped for a pin",
        })
        {
            Assert.True(counts.GetValueOrDefault(what) > 0, $"'{what}' did not happen in {count} histories.");
        }
    }

    [Theory]
    [InlineData((int)Plant.AppliesTwice, "once")]
    [InlineData((int)Plant.SkipsARecord, "dense")]
    [InlineData((int)Plant.TakesChainsOnTrust, "chains")]
    [InlineData((int)Plant.ShowsTheOldStateAgain, "prefix")]
    [InlineData((int)Plant.AlsoPullsFromTheHub, "egress")]
    [InlineData((int)Plant.NeverReopens, "liveness")]
    [InlineData((int)Plant.NeverLooks, "egress")]
    [InlineData((int)Plant.KeepsThePositionAlone, "dense")]
    [InlineData((int)Plant.FiltersOneTooMany, "state")]
    [InlineData((int)Plant.CopiesALaterState, "state")]
    [InlineData((int)Plant.KeepsWhatItLetGo, "state")]
    [InlineData((int)Plant.ReachesTooFar, "state")]
    [InlineData((int)Plant.ServesWhatItLacks, "subset")]
    [InlineData((int)Plant.SendsEverything, "selection")]
    [InlineData((int)Plant.ForgetsToAdd, "liveness")]
    [InlineData((int)Plant.NewLinkEndsAPause, "pause")]
    [InlineData((int)Plant.IgnoresALowDisk, "disk")]
    [InlineData((int)Plant.IgnoresAPin, "pin")]
    public void A_bug_planted_in_a_tree_is_found_within_a_hundred_histories(int plant, string checker) =>
        Assert.Contains(Enumerable.Range(1, 100), seed => ReplicationSimulation.Run(seed, (Plant)plant).Wrong.Exists(
            wrong => wrong.StartsWith($"{checker}: ", StringComparison.Ordinal)));

    /// <summary>Replays a seed with everything that happens in it.</summary>
    [Fact(Explicit = true)]
    public void One_tree_is_told()
    {
        var text = new StringWriter();
        var outcome = ReplicationSimulation.Run(Replay.Seed, Plant.None, text);
        TestContext.Current.TestOutputHelper?.WriteLine($"{text}\n{Replay.HashLine}{outcome.TraceHash}");
        Assert.True(outcome.Wrong.Count == 0, string.Join("\n", outcome.Wrong));
    }
}
