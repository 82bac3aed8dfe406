using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: only an explicit order sets evidence aside, it does so for one change, and the result shows it. Method: each order in each state
/// in which a person may send it, in the simulation of traffic with a strict plan.
/// </summary>
public sealed class DecisionTests
{
    private static readonly TimeSpan s_bake = TimeSpan.FromMinutes(4);

    /// <summary>The page, the time after which a person acts, and what an approval is rejected with.</summary>
    private static readonly Dictionary<string, (Func<Moment, Service> Page, double Minutes, string Refusal)> s_unfinished = new()
    {
        ["a healthy bake"] = (_ => new(5), 1, "has not passed its bake. "),
        ["rising failures"] = (at => new(5) { Failing = at.HasChange ? 0.25 : 0 }, 1, "requests to GET /page failed"),
        ["a doubt"] = (at => new(at.HasChange ? 1 : 0) { ClientErrors = 1 }, 6, "qs rollout accept routes --change"),
    };

    public static TheoryData<string> Unfinished => [.. s_unfinished.Keys];

    [Theory]
    [MemberData(nameof(Unfinished))]
    public void An_approval_does_not_pass_a_ring_with(string what)
    {
        var run = Start(s_unfinished[what].Page, s_unfinished[what].Minutes);

        run.Order(RolloutDecisions.Approve(run.State));

        Assert.Equal(1, run.State.Ring);
        Assert.Contains(s_unfinished[what].Refusal, run.State.Refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a healthy bake", "the bake of ring 1 was skipped")]
    [InlineData("rising failures", "the bake of ring 1 was skipped", "requests to GET /page failed in ring 1")]
    [InlineData("a doubt", "no request to GET /page succeeded in ring 1")]
    public void A_skip_stays_in_the_result_with(string what, params string[] doubts)
    {
        var run = Start(s_unfinished[what].Page, s_unfinished[what].Minutes);

        run.Order(RolloutDecisions.Skip(run.State)).ChangeLeader().Order(RolloutDecisions.Skip(run.State));

        Assert.True(run.HasArrived);
        Assert.All(doubts, text => Assert.Single(run.State.FinishedDoubts!, one => one.Text.Contains(text, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_collapse_can_be_accepted_while_its_change_bakes()
    {
        var run = Start(Refusing, minutes: 0.3);

        run.Order(RolloutDecisions.Accept(run.State)).ChangeLeader().Pass(4 * s_bake);

        Assert.True(run.HasArrived);
        Assert.Equal((DoubtKind.Collapsed, true), (run.State.FinishedDoubts![0].Kind, run.State.Plan!.IsStrict));
    }

    [Fact]
    public void An_accepted_collapse_ends_with_its_change()
    {
        var run = Start(Refusing, minutes: 5);
        run.Order(RolloutDecisions.Accept(run.State)).Pass(4 * s_bake);
        Assert.True(run.HasArrived);

        Assert.True(run.Revert().Pass(TimeSpan.FromHours(1)).Repeat().State.Rejected?.HasCollapsed);
    }

    [Fact]
    public void A_collapse_is_not_accepted_for_keys_that_were_written_since()
    {
        var run = Start(Refusing, minutes: 5).ChangeOtherKey();

        run.Order(RolloutDecisions.Accept(run.State));

        Assert.Equal(RolloutPhase.Held, run.State.Phase);
        Assert.Contains("since the collapse", run.State.Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void An_accepted_collapse_does_not_excuse_failures()
    {
        var run = Start(at => new(5) { Failing = at.HasChange ? 1 : 0 }, minutes: 0.2);

        run.Order(RolloutDecisions.Accept(run.State)).Pass(4 * s_bake);
        Assert.True(run.HasStoppedInFirstRing);
        Assert.Contains("not held for a collapse", run.Order(RolloutDecisions.Accept(run.State)).State.Refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, 0, false)]
    [InlineData(0.05, 0, false)]
    [InlineData(5, 2, true)]
    public void The_undo_of_a_release_passes_although_its_new_page_gets_404(double perSecond, int hours, bool hasLaterRelease)
    {
        var run = Start(at => new(at.Seconds < 60 || (at.Region == 2 && at.Seconds < 400) ? 0 : perSecond) { ClientErrors = at.HasChange ? 0 : 1 }, 30);
        Assert.True(run.HasArrived);
        _ = hasLaterRelease ? run.ChangeOtherKey() : run;

        run.Pass(TimeSpan.FromHours(hours)).Revert();

        Assert.Equal((RolloutPhase.Idle, false), (run.State.Phase, run.HasArrived));
    }

    [Theory]
    [InlineData(false, 600)]
    [InlineData(true, 600)]
    [InlineData(false, 25)]
    public void A_value_that_a_repair_has_replaced_is_stopped_for_its_collapse_again(bool isSkipped, int secondsOfIncident)
    {
        var run = Start(at => new(5) { ClientErrors = at is { HasChange: false, Region: 1 } && at.Seconds > -secondsOfIncident ? 1 : 0 }, 0.2);
        _ = isSkipped ? run.Order(RolloutDecisions.Skip(run.State)).Order(RolloutDecisions.Skip(run.State)) : run;
        Assert.True(run.Pass(TimeSpan.FromMinutes(20)).HasArrived);

        Assert.True(run.Revert().State.Rejected?.HasCollapsed);
    }

    [Fact]
    public void A_scanner_that_has_left_does_not_make_a_release_a_repair()
    {
        Route[] routes = [new("GET /", _ => new(1)), new(RequestCounter.Others, at => new(at.IsWithin(-60, 40) ? 5 : 0) { ClientErrors = 1 })];

        var run = new TrafficSimulation(1, _ => new(routes) { Bake = s_bake, History = TimeSpan.FromMinutes(10) }).Run().Pass(s_bake);

        Assert.Single(run.State.Replaced!);
    }

    private static Service Refusing(Moment at) => new(5) { ClientErrors = at.HasChange ? 1 : 0 };

    private static TrafficSimulation Start(Func<Moment, Service> page, double minutes) =>
        new TrafficSimulation(1, _ => new([new("GET /page", page), new("GET /", _ => new(1))])
        {
            Instances = 1, Bake = s_bake, History = TimeSpan.FromMinutes(10), IsStrict = true,
        }).Begin().Pass(TimeSpan.FromMinutes(minutes));
}
