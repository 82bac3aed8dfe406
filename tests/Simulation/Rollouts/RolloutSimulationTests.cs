using Quicksilver.Testing;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a bad value never passes the first ring, an abort reaches every ring, a pushed key stays, and a good value gets through.
/// Method: seeded histories with leaders that stop anywhere, regions that are cut off, orders and restores.
/// </summary>
public sealed class RolloutSimulationTests
{
    [Fact]
    public void Histories_of_a_rollout_keep_every_promise() => Run(100);

    [Fact(Explicit = true)]
    public void Many_histories_of_a_rollout_keep_every_promise() => Run(2_000 * Soak.Rounds(20));

    [Theory]
    [InlineData((int)RolloutPlant.FormerLeaderAdvances, "has gone on without an order")]
    [InlineData((int)RolloutPlant.SilencePromotes, "a bad value has reached")]
    [InlineData((int)RolloutPlant.AbortMissesARing, "a ring differs")]
    public void A_planted_bug_of_a_rollout_is_found(int plant, string symptom) => Assert.Contains(
        Enumerable.Range(1, 500).SelectMany(seed => new RolloutSimulation(seed, (RolloutPlant)plant).Run().Wrong),
        wrong => wrong.Contains(symptom, StringComparison.Ordinal));

    /// <summary>Replays a seed with everything that happens in it.</summary>
    [Fact(Explicit = true)]
    public void One_history_of_a_rollout_is_told()
    {
        var story = new StringWriter();
        var wrong = new RolloutSimulation(Replay.Seed, RolloutPlant.None, story).Run().Wrong;
        TestContext.Current.TestOutputHelper?.WriteLine($"{story}");
        Assert.Empty(wrong);
    }

    private static void Run(int count)
    {
        HashSet<string> seen = [];
        for (var seed = 1; seed <= count; seed++)
        {
            var history = new RolloutSimulation(seed, RolloutPlant.None).Run();
            Assert.True(history.Wrong.Count == 0, $"Seed {seed}: {history.Wrong.FirstOrDefault()}. {Replay.Command(seed, nameof(One_history_of_a_rollout_is_told))}");
            seen.UnionWith(history.Seen);
        }

        // Histories in which nothing happens prove nothing.
        string[] wanted = ["Aborting 1", "Aborting 3", "Finishing 3", "Discarding 0", "a push", "a restore", "a fenced write"];
        Assert.Empty(wanted.Except(seen));
    }
}
