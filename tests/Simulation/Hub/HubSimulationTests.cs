using System.Collections.Concurrent;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Simulation.Hub;

/// <summary>
/// Goal: pump, apply, operation ids, conditions and the client's tries keep what is promised, whatever leaders, members and the network
/// do. Method: seeded histories of a simulated hub on virtual time; a seed is a history.
/// </summary>
public sealed class HubSimulationTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Histories_of_a_hub_keep_every_promise() => await RunAsync(1, 60);

    [Fact(Explicit = true)]
    public async Task Many_histories_keep_every_promise() => await RunAsync(1_000, 1_000 * Soak.Rounds(20));

    [Fact]
    public async Task Histories_with_bulk_transactions_keep_every_promise() => await RunAsync(Replay.FirstBulkSeed, 30, BulkEvents);

    [Fact(Explicit = true)]
    public async Task Many_histories_with_bulk_transactions_keep_every_promise() =>
        await RunAsync(Replay.FirstBulkSeed + 1_000, 250 * Soak.Rounds(20), BulkEvents);

    private static string[] BulkEvents =>
    [
        "bulk Committed", "bulk ConditionFailed", "bulk UploadAgain", "bulk Unknown", "sweep Committed",
        .. SimulatedLists.Victims.SelectMany(victim => Enum.GetValues<JobStage>().Select(stage => $"{victim} killed {stage}")),
    ];

    private static async Task RunAsync(int first, int count, params string[] alsoExpected)
    {
        var counts = new ConcurrentDictionary<string, int>();
        await Parallel.ForEachAsync(Enumerable.Range(first, count), Stop, (seed, _) =>
        {
            var outcome = Run(seed);
            Assert.True(outcome.Wrong.Count == 0, $"Seed {seed}: {string.Join("; ", outcome.Wrong)}. {Replay.Command(seed, nameof(One_history_is_told))}");
            foreach (var (what, times) in outcome.Counts)
            {
                counts.AddOrUpdate(what, times, (_, before) => before + times);
            }

            return ValueTask.CompletedTask;
        });

        // Histories in which nothing happens prove nothing.
        foreach (var what in new[]
        {
            "outcome Committed", "outcome ConditionFailed", "outcome Unknown", "outcome Unavailable", "outcome Overloaded", "outcome Expired", "outcome OperationIdReused",
            "end Committed", "end ConditionFailed", "end unknown", "end read", "entries kept", "entries lost",
        }.Concat(alsoExpected))
        {
            Assert.True(counts.GetValueOrDefault(what) > 0, $"'{what}' did not happen in {count} histories.");
        }

        TestContext.Current.TestOutputHelper?.WriteLine(string.Join("\n", counts.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair => $"{pair.Key}: {pair.Value}")));
    }

    /// <param name="first">A history that finds it. When histories change, another of those behind it does.</param>
    [Theory]
    [InlineData((int)Plant.LosesCommitted, 1)]
    [InlineData((int)Plant.NewIdForEachTry, 1)]
    [InlineData((int)Plant.ForgetsAtRestart, 1)]
    [InlineData((int)Plant.DeniesWhatIsUnknown, 1)]
    [InlineData((int)Plant.LetsCopiesIn, 171)]
    public void A_planted_bug_is_found_within_two_hundred_histories(int plant, int first)
    {
        var found = Enumerable.Range(first, 200).FirstOrDefault(seed => Run(seed, (Plant)plant).Wrong.Count > 0);
        Assert.True(found > 0, $"{(Plant)plant} was not found by the seeds from {first} on.");
        TestContext.Current.TestOutputHelper?.WriteLine($"{(Plant)plant} was found by seed {found}.");
    }

    [Theory]
    [InlineData((int)Plant.WritesBatches, ListChecks.Mixture)]
    [InlineData((int)Plant.DeniesSentCommit, ListChecks.Outcome)]
    public void A_planted_bug_of_a_job_is_found_within_fifty_histories(int plant, string check) => Assert.Contains(
        Enumerable.Range(Replay.FirstBulkSeed, 50).SelectMany(seed => Run(seed, (Plant)plant).Wrong),
        wrong => wrong.StartsWith(check, StringComparison.Ordinal));

    /// <summary>Replays a seed with everything that happens in it.</summary>
    [Fact(Explicit = true)]
    public void One_history_is_told()
    {
        var text = new StringWriter();
        var outcome = Run(Replay.Seed, Plant.None, text);
        TestContext.Current.TestOutputHelper?.WriteLine($"{text}\n{Replay.HashLine}{outcome.TraceHash}");
        Assert.Empty(outcome.Wrong);
    }

    private static HubOutcome Run(int seed, Plant plant = Plant.None, TextWriter? text = null)
    {
        using var directory = new TempDirectory();
        return HubSimulation.Run(seed, directory.Path, plant, text);
    }
}
