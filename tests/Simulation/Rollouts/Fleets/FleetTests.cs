namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a bad change stops, a good one arrives, and operators can steer in every phase. Method: seeded fleets around the product's
/// tables, tally, gate and state machine.
/// </summary>
public sealed class FleetTests
{
    [Fact]
    public void Bad_changes_stop_and_good_ones_arrive() => RunFleets(1_000);

    [Fact(Explicit = true)]
    public void Bad_changes_stop_and_good_ones_arrive_in_many_fleets() => RunFleets(10_000 * Testing.Soak.Rounds(10));

    [Fact]
    public void Orders_are_answered_in_every_phase_and_a_restore_repeats_none() => RunOrders(1_000);

    [Fact(Explicit = true)]
    public void Orders_are_answered_in_many_histories() => RunOrders(10_000 * Testing.Soak.Rounds(10));

    /// <summary>Replays a seed with everything that happens in it.</summary>
    [Fact(Explicit = true)]
    public void One_fleet_is_told()
    {
        var story = new StringWriter();
        var outcome = new FleetSimulation(Replay.Seed, story).Run();
        Assert.False(outcome is FleetOutcome.Late or FleetOutcome.Passed or FleetOutcome.PassedAfterRevert, $"{story}{outcome}");
    }

    [Fact(Explicit = true)]
    public void One_history_of_orders_is_told()
    {
        var story = new StringWriter();
        var wrong = new SteeringSimulation(Replay.Seed, story).Run().Wrong;
        Assert.True(wrong.Count == 0, $"{story}{wrong.FirstOrDefault()}");
    }

    private static void RunFleets(int count)
    {
        var seeds = ParallelEnumerable.Range(1, count).AsOrdered().Select(seed => (Seed: seed, Outcome: new FleetSimulation(seed).Run()))
            .ToList().ToLookup(one => one.Outcome, one => one.Seed);
        var figures = string.Join("; ", seeds.OrderBy(all => all.Key).Select(all => $"{all.Key} {all.Count()}"));
        TestContext.Current.TestOutputHelper?.WriteLine(figures);
        var (wrong, late) = (seeds[FleetOutcome.Passed].Concat(seeds[FleetOutcome.PassedAfterRevert]), seeds[FleetOutcome.Late]);
        Assert.True(
            !wrong.Any() && late.Count() * 99 <= seeds[FleetOutcome.Arrived].Count(),
            $"{figures}. Passed: {string.Join(' ', wrong.Take(20))}. Late: {string.Join(' ', late.Take(20))}. "
            + Replay.Command(wrong.Concat(late).FirstOrDefault(), nameof(One_fleet_is_told)));

        // Fleets in which nothing happens prove nothing.
        Assert.True(seeds[FleetOutcome.Stopped].Count() > count / 4 && seeds[FleetOutcome.Withdrawn].Count() > count / 40, figures);
    }

    private static void RunOrders(int count)
    {
        HashSet<string> seen = [];
        List<(int Seed, string What)> wrong = [];
        for (var seed = 1; seed <= count; seed++)
        {
            var history = new SteeringSimulation(seed).Run();
            wrong.AddRange(history.Wrong.Take(1).Select(what => (seed, what)));
            seen.UnionWith(history.Seen);
        }

        Assert.True(
            wrong.Count == 0,
            $"{wrong.Count} histories: {string.Join(", ", wrong.DistinctBy(one => one.What))}. "
            + Replay.Command(wrong.FirstOrDefault().Seed, nameof(One_history_of_orders_is_told)));
        string[] causes = ["Push", "Abort", "Off", "a restore"];
        Assert.Empty(
            Enum.GetNames<Core.RolloutPhase>().Skip(1).SelectMany(phase => causes.Select(one => $"{one} in {phase}")).Except(seen));
    }
}
