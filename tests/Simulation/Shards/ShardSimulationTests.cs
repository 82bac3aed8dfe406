using Quicksilver.Testing;

namespace Quicksilver.Simulation.Shards;

/// <summary>
/// Goal: a sharded region never gives a wrong answer, and serves every value of which it must have a copy, under lag, kills, moves, snapshots and restores.
/// Method: seeded histories of the product's stores, reads and movers; a seed is a history.
/// </summary>
public sealed class ShardSimulationTests
{
    [Fact]
    public void Histories_of_a_sharded_region_keep_every_promise() => Run(2, 3);

    [Fact(Explicit = true)]
    public void Many_histories_of_a_sharded_region_keep_every_promise() => Run(1_000, 25 * Soak.Rounds(20));

    [Fact]
    public void Histories_with_bulk_transactions_keep_every_promise() => Run(Replay.FirstBulkSeed, 4, BulkEvents);

    [Fact(Explicit = true)]
    public void Many_histories_with_bulk_transactions_keep_every_promise() =>
        Run(Replay.FirstBulkSeed + 1_000, 25 * Soak.Rounds(20), BulkEvents);

    private static string[] BulkEvents =>
    [
        "bulk commit", "bulk commit without its parts", "job killed", "sweep", "restart during an upload", "truncation during an upload",
        "snapshot of the hub during an upload", "restore during an upload", "read Ok during an upload", "value from the log",
    ];

    /// <param name="events">What must happen; null for what a history without bulk transactions has.</param>
    private static void Run(int first, int count, string[]? events = null)
    {
        var counts = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (var seed in Enumerable.Range(first, count))
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            var outcome = ShardSimulation.Run(seed);
            Assert.True(outcome.Wrong.Count == 0, $"Seed {seed}: {string.Join("; ", outcome.Wrong.Distinct().Take(5))}. {Replay.Command(seed, nameof(One_region_is_told))}");
            foreach (var (what, times) in outcome.Counts)
            {
                counts[what] = counts.GetValueOrDefault(what) + times;
            }
        }

        TestContext.Current.TestOutputHelper?.WriteLine(string.Join("\n", counts.Select(pair => $"{pair.Key}: {pair.Value}")));

        // Histories in which nothing happens prove nothing.
        string[] expected =
        [
            "read Ok", "read NotYet", "read ValueUnavailable", "value from a cache", "value from an owner", "value from the log", "value from the upstream",
            "move ended", "snapshot of the hub", "snapshot of a peer", "restore", "restart", "interleaving", "value owed in an outage",
        ];
        Assert.All(
            events ?? expected, what => Assert.True(counts.GetValueOrDefault(what) > 0, $"'{what}' did not happen in {count} histories."));
    }

    /// <param name="check">One that a reader would notice.</param>
    /// <param name="first">A history that finds it. When histories change, another of those behind it does.</param>
    [Theory]
    [InlineData((int)Plant.MatchesByRevision, ShardChecker.Value, 8)]
    [InlineData((int)Plant.MovesInOneStep, ShardChecker.Served, 1)]
    [InlineData((int)Plant.SnapshotDropsValues, ShardChecker.Served, 4)]
    [InlineData((int)Plant.WritesBatches, ShardChecker.Value, Replay.FirstBulkSeed)]
    public void A_planted_bug_is_found_within_a_hundred_histories(int plant, string check, int first)
    {
        var found = Enumerable.Range(first, 100).FirstOrDefault(seed => ShardSimulation.Run(seed, (Plant)plant).Wrong.Any(wrong => wrong.StartsWith(check, StringComparison.Ordinal)));
        Assert.True(found > 0, $"{(Plant)plant} was not found by the seeds from {first} on.");
        TestContext.Current.TestOutputHelper?.WriteLine($"{(Plant)plant} was found by seed {found}.");
    }

    /// <summary>Replays a seed with everything that happens in it.</summary>
    [Fact(Explicit = true)]
    public void One_region_is_told()
    {
        var text = new StringWriter();
        var outcome = ShardSimulation.Run(Replay.Seed, Plant.None, text);
        TestContext.Current.TestOutputHelper?.WriteLine($"{text}\n{Replay.HashLine}{outcome.TraceHash}");
        Assert.Empty(outcome.Wrong);
    }
}
