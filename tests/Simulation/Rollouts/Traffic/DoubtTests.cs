using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a rollout names its doubts, and a strict plan acts on those that are evidence of harm. Method: one case of each doubt in the
/// simulation of traffic, with each kind of plan.
/// </summary>
public sealed class DoubtTests
{
    private static readonly Dictionary<string, Case> s_cases = new()
    {
        ["refused"] = new(
            DoubtKind.Collapsed, IsTakenBack: true,
            @"of GET /page have collapsed in ring 1: 0 of \d+ requests succeeded, and 100 % before the change; \d+ got a client error$",
            at => new(1) { ClientErrors = at.HasChange ? 1 : 0 }),
        ["redirected"] = new(
            DoubtKind.Collapsed, IsTakenBack: true, @"\d+ were redirected$", at => new(1) { Redirects = at.HasChange ? 1 : 0 }),
        ["silent"] = new(
            DoubtKind.Collapsed, IsTakenBack: false, @"it had \d+ requests in place of about", at => new(at.HasChange ? 0 : 1), Home: 0),
        ["new and refused"] = new(
            DoubtKind.Failing, IsTakenBack: false, "no request to GET /page succeeded in ring 1",
            at => new(at.HasChange ? 1 : 0) { ClientErrors = 1 }),
        ["broken and much busier"] = new(
            DoubtKind.Failing, IsTakenBack: false, @"(\d+) of \1 requests to GET /page failed in ring 1$",
            at => new(at.HasChange ? 2 : 0.05) { Failing = 1 }),
        ["idle"] = new(DoubtKind.Unused, IsTakenBack: false, "^no request has tested the change in ring 1$", _ => new(0), Home: 0),
        ["only bots"] = new(
            DoubtKind.Unused, IsTakenBack: false, "^all requests in ring 1 got a client error", _ => new(1) { ClientErrors = 1 }, Home: 0),
    };

    /// <param name="IsTakenBack">With a strict plan.</param>
    /// <param name="Home">The requests per second of another route, which stays healthy.</param>
    private sealed record Case(DoubtKind Kind, bool IsTakenBack, string Text, Func<Moment, Service> Page, double Home = 5);

    public static TheoryData<string> Cases => [.. s_cases.Keys];

    [Theory]
    [MemberData(nameof(Cases))]
    public void Without_a_strict_plan_the_change_passes_with_its_doubt(string name)
    {
        var run = Run(name, isStrict: false);

        Assert.True(run.HasArrived);
        var doubt = RolloutState.Read(run.State.ToBytes())!.FinishedDoubts![0];
        Assert.Equal((s_cases[name].Kind, 1), (doubt.Kind, doubt.Ring));
        Assert.Matches(s_cases[name].Text, doubt.Text);
        Assert.DoesNotContain(RolloutPlan.Decision, run.Awaited);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_strict_plan_takes_a_collapse_back_and_waits_for_a_person_at_other_harm(string name)
    {
        var (run, expected) = (Run(name, isStrict: true), s_cases[name]);

        var waits = expected is { IsTakenBack: false, Kind: not DoubtKind.Unused };
        Assert.Equal(
            (expected.IsTakenBack, waits, expected.Kind == DoubtKind.Unused),
            (run.HasStoppedInFirstRing, run.State is { AwaitsDecision: true, Ring: 1 }, run.HasArrived));
        Assert.Matches(expected.Text, run.State.Reason ?? (run.State.Doubts ?? run.State.FinishedDoubts)![0].Text);
    }

    [Fact]
    public void A_few_failures_of_a_rare_operation_are_a_doubt()
    {
        var scenario = Shop(at => new(at.SinceChange < 20 ? 0.15 : 0) { Failing = 1 }, 5, isStrict: true);
        var runs = Enumerable.Range(1, 20).Select(seed => new TrafficSimulation(seed, _ => scenario).Run())
            .Where(run => run.State is { Ring: 1, Operations: [{ Operation: "GET /page", WithChange.Failed: >= 2 and < 5 }, ..] }).ToList();

        Assert.NotEmpty(runs);
        Assert.All(runs, run => Assert.Equal((true, DoubtKind.Failing), (run.State.AwaitsDecision, run.State.Operations![0].Doubt)));
    }

    [Fact]
    public void A_decision_outlasts_the_leader_and_holds_for_all_rings()
    {
        var run = Run("new and refused", isStrict: true).ChangeLeader().Pass(TimeSpan.FromHours(1));
        Assert.True(run.State is { AwaitsDecision: true, Ring: 1 });

        run.Order(RolloutDecisions.Accept(run.State)).Pass(TimeSpan.FromMinutes(3));

        Assert.True(run.HasArrived);
        Assert.Equal(DoubtKind.Failing, Assert.Single(run.State.FinishedDoubts!).Kind);
    }

    [Fact]
    public void A_new_leader_keeps_a_doubt_that_its_own_counts_do_not_show()
    {
        var scenario = Shop(at => new(at.SinceChange < 300 ? 1 : 0) { ClientErrors = 1 }, 5, isStrict: true);
        var run = new TrafficSimulation(1, _ => scenario).Run();
        Assert.True(run.State.AwaitsDecision);

        Assert.True(run.ChangeLeader().Pass(TimeSpan.FromMinutes(10)).State is { AwaitsDecision: true, Ring: 1 });
    }

    [Fact]
    public void A_block_list_that_is_meant_passes_and_the_next_change_is_not_blamed_for_it()
    {
        var run = Run("refused", isStrict: true);

        run.Order(RolloutDecisions.Accept(run.State)).Pass(TimeSpan.FromMinutes(5));
        Assert.True(run.HasArrived);
        Assert.Equal(DoubtKind.Collapsed, run.State.FinishedDoubts![0].Kind);

        run.ChangeOtherKey();
        Assert.Equal((RolloutPhase.Idle, null), (run.State.Phase, run.State.FinishedDoubts));
    }

    [Fact]
    public void An_order_that_does_not_know_the_option_keeps_it()
    {
        var run = Run("idle", isStrict: true);

        run.Order(new(OrderKind.Set) { Plan = new(run.State.Plan!.Rings, TimeSpan.FromMinutes(7)) });

        Assert.Equal((true, TimeSpan.FromMinutes(7)), (run.State.Plan!.IsStrict, run.State.Plan.Bake));
    }

    [Fact]
    public void The_reader_of_a_prefix_sees_the_doubts_without_names()
    {
        var outline = Run("refused", isStrict: false).State.Outline();

        Assert.NotEmpty(outline.FinishedDoubts!);
        Assert.DoesNotMatch("shop|/page", System.Text.Encoding.UTF8.GetString(outline.ToBytes()));
    }

    private static TrafficSimulation Run(string name, bool isStrict) =>
        new TrafficSimulation(1, _ => Shop(s_cases[name].Page, s_cases[name].Home, isStrict)).Run();

    private static TrafficScenario Shop(Func<Moment, Service> page, double home, bool isStrict) =>
        new([new("GET /page", page), new("GET /", _ => new(home))])
        {
            Instances = 1, Bake = TimeSpan.FromMinutes(2), History = TimeSpan.FromMinutes(15), IsStrict = isStrict,
        };
}
