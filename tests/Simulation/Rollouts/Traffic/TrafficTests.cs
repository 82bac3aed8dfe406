using Quicksilver.Core;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a change that breaks an operation stops in the first ring, and innocent trouble stops no good change. Method: seeded scenarios of
/// each kind. The truth is what the change does to callers, and not what the instances report.
/// </summary>
[Trait(Testing.Tier.Name, Testing.Tier.Integration)]
public sealed class TrafficTests
{
    /// <summary>Whether the changes are bad, the percentage that must be judged right, and the seeds for each kind.</summary>
    public static IEnumerable<TheoryDataRow<bool, int, int>> Samples =>
        [new(true, 95, 5), new(false, 98, 5), new(true, 95, 20) { Explicit = true }, new(false, 98, 20) { Explicit = true }];

    [Theory]
    [MemberData(nameof(Samples))]
    public void Bad_changes_stop_in_the_first_ring_and_good_ones_arrive(bool areBad, int percent, int seeds) =>
        Check(TrafficKinds.All, areBad, percent, seeds);

    [Theory]
    [MemberData(nameof(Samples))]
    public void The_same_holds_for_kinds_that_were_written_without_the_gate(bool areBad, int percent, int seeds) =>
        Check(ReviewedKinds.All, areBad, percent, seeds);

    [Theory]
    [InlineData(3)]
    [InlineData(10, Explicit = true)]
    public void A_strict_plan_lets_good_changes_arrive_without_a_person(int seeds) =>
        Check(Strict([.. TrafficKinds.All, .. ReviewedKinds.All, .. RefusalKinds.All]), areBad: false, percent: 95, seeds);

    [Fact(Explicit = true)]
    public void A_strict_plan_lets_good_changes_arrive_in_applications_that_throw_all_day() => Check(
        Strict(TrafficKinds.All.Concat(ReviewedKinds.All).Concat(RefusalKinds.All).Concat(ExceptionKinds.All).Select(ExceptionKinds.Throwing)),
        areBad: false, percent: 95, seeds: 4);

    [Fact(Explicit = true)]
    public void A_new_exception_stops_a_change_in_applications_that_throw_all_day() =>
        Check(Strict(ExceptionKinds.All.Select(ExceptionKinds.Throwing)), areBad: true, percent: 95, seeds: 10);

    [Fact]
    public void A_strict_plan_takes_back_changes_that_turn_callers_away() =>
        Check(Strict(RefusalKinds.All), areBad: true, percent: 95, seeds: 10);

    [Fact]
    public void Without_a_strict_plan_those_changes_pass_with_a_doubt()
    {
        var runs =
            from kind in RefusalKinds.All.Where(one => one.IsBad).AsParallel()
            from seed in Enumerable.Range(0, 3)
            let run = new TrafficSimulation(seed, kind.Create).Run()
            where !run.HasArrived || run.State.FinishedDoubts is not [{ Kind: DoubtKind.Collapsed, Ring: 1 }, ..]
            select $"{kind.Name}, seed {seed}: {run.State.Reason}";

        Assert.Empty(runs.ToList());
    }

    [Fact]
    public void A_change_that_fails_all_requests_is_taken_back_within_a_minute_of_the_twentieth_failure() => Assert.All(
        Enumerable.Range(1, 100),
        seed => Assert.InRange(new TrafficSimulation(seed, TrafficKinds.AllFail.Create).Run().SinceTwentiethFailure.TotalSeconds, 0, 60));

    [Fact]
    public void The_hold_names_the_operation_and_keeps_its_counts()
    {
        var state = Run(at => new(2) { Failing = at.HasChange ? 0.25 : 0 }).State;

        Assert.Matches(
            @"^in application shop, \d\d\.\d % of \d+ requests to POST /checkout failed in ring 1, and 0\.0 % before the change "
            + @"\(0\.0 % in regions without the change\)$", state.Reason);
        var worst = RolloutState.Read(state.ToBytes())!.Operations![0];
        Assert.Equal((TrafficKinds.Checkout, OperationVerdict.Broken, 0), (worst.Operation, worst.Verdict, worst.Before.Failed));
        Assert.InRange(worst.Before.Total, 6_500, 8_000);
        Assert.Contains(worst.Points, point => point is { WithChange: > 0, Elsewhere: 0 });
    }

    [Theory]
    [InlineData(900, true)]
    [InlineData(9_000, false)]
    public void A_ring_waits_while_other_regions_fail_alike_but_not_for_ever(int seconds, bool arrives)
    {
        var run = Run(at => new(2) { Failing = at.IsWithin(100, seconds) ? 1 : 0 });

        Assert.Contains("POST /checkout of shop to recover, which also fails in regions without the change", run.Awaited);
        Assert.Equal((arrives, !arrives), (run.HasArrived, run.HasStoppedInFirstRing));
    }

    [Fact]
    public void An_outage_of_most_of_the_hour_before_hides_no_bad_change() =>
        Assert.True(Run(at => new(2) { Failing = at.HasChange ? 0.5 : Convert.ToInt32(at.IsWithin(-3_300, 3_000)) }).HasStoppedInFirstRing);

    [Fact]
    public void A_ring_without_traffic_passes_and_the_result_says_so()
    {
        var run = new TrafficSimulation(1, _ => new([new("GET /", at => new(at.Region == 1 ? 0 : 1))])).Run();

        Assert.True(run.HasArrived);
        Assert.Equal([1], run.State.RingsWithoutRequests);
    }

    private static TrafficSimulation Run(Func<Moment, Service> checkout) =>
        new TrafficSimulation(1, _ => new([new(TrafficKinds.Checkout, checkout), new("GET /", _ => new(40))])).Run();

    private static List<TrafficKind> Strict(IEnumerable<TrafficKind> kinds) =>
        [.. kinds.Select(kind => kind with { Create = random => kind.Create(random) with { IsStrict = true } })];

    private static void Check(IReadOnlyList<TrafficKind> kinds, bool areBad, int percent, int seeds)
    {
        var runs = kinds.SelectMany((kind, i) => Enumerable.Range(i * 1_000, seeds).Select(seed => (Kind: kind, Seed: seed)))
            .Where(one => one.Kind.IsBad == areBad).ToList();
        var wrong = (
            from one in runs.AsParallel().AsOrdered()
            let run = new TrafficSimulation(one.Seed, one.Kind.Create).Run()
            where !(areBad ? run.HasStoppedInFirstRing : run.HasArrived)
            select $"{one.Kind.Name}, seed {one.Seed}: {run.State.Reason ?? run.State.Doubts?[0].Text ?? "it has arrived"}").ToList();

        var result = $"{runs.Count - wrong.Count} of {runs.Count} are right.\n{string.Join('\n', wrong)}";
        TestContext.Current.TestOutputHelper?.WriteLine(result);
        Assert.True(wrong.Count * 100 <= runs.Count * (100 - percent), result);
    }
}
