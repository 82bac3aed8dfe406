using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a kind of exception that is new since a change and keeps coming stops that change, and no other exception does. Method: an
/// application whose requests all succeed, in the simulation of traffic.
/// </summary>
public sealed class ExceptionTests
{
    private const string Kind = "FormatException in Shop.Prices";

    public static TheoryData<string> Kinds => [.. ExceptionKinds.All.Select(kind => kind.Name)];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_bad_change_stops_and_a_good_one_arrives(string name)
    {
        var kind = ExceptionKinds.All.Single(one => one.Name == name);

        var run = new TrafficSimulation(1, random => kind.Create(random) with { IsStrict = true }).Run();

        Assert.Equal((kind.IsBad, !kind.IsBad), (run.HasStoppedInFirstRing, run.HasArrived));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_hold_of_any_plan_names_the_kind_and_a_second_attempt_stops_too(bool isStrict)
    {
        var run = Run(Shop(at => at.HasChange ? 2 : 0) with { IsStrict = isStrict });

        Assert.Matches(
            $@"^application shop keeps throwing {Kind} in ring 1: (\d+) of \1 reports had that exception with the change, and 0 of \d+ before it$",
            run.State.Reason);
        Assert.True(RolloutState.Read(run.State.ToBytes())!.Operations![0] is { IsException: true, Operation: Kind });
        Assert.Contains($"application shop to stop throwing {Kind}, which is new since the change", run.Awaited);
        Assert.True(run.Order(new(OrderKind.Resume)).Repeat().HasStoppedInFirstRing);
    }

    [Fact]
    public void A_person_can_accept_a_new_exception_which_stays_in_the_result()
    {
        var run = Run(Shop(at => at.HasChange ? 2 : 0));

        run.Order(RolloutDecisions.Accept(run.State)).Repeat();

        Assert.True(run.HasArrived, run.State.Reason ?? run.State.Waiting);
        Assert.Contains(run.State.FinishedDoubts!, doubt => doubt is { IsHarm: true, Operation: Kind });
        Assert.Null(run.ChangeOtherKey().State.Reason);
    }

    [Fact]
    public void A_revert_to_a_value_with_an_exception_stays_in_its_ring_until_a_person_decides()
    {
        var run = Run(Shop(at => at.HasChange ? 0 : 2)).Pass(TimeSpan.FromMinutes(70)).Revert();
        Assert.True(run.State is { AwaitsDecision: true, Ring: 1 }, run.State.Reason ?? run.State.Waiting);

        Assert.False(run.Order(RolloutDecisions.Accept(run.State)).Pass(TimeSpan.FromMinutes(5)).HasArrived);
    }

    [Fact]
    public void A_person_accepts_only_the_exceptions_that_the_hold_shows()
    {
        var scenario = Shop(at => at.HasChange ? 2 : 0);
        var run = Run(scenario with { Exceptions = [.. scenario.Exceptions, new("unseen", at => at is { HasChange: true, Region: 2 } ? 2 : 0)] });

        run.Order(RolloutDecisions.Accept(run.State)).Repeat();

        Assert.Contains("keeps throwing unseen in ring 2", run.State.Reason, StringComparison.Ordinal);
        Assert.True(run.Order(RolloutDecisions.Accept(run.State)).Repeat().HasArrived);
    }

    [Fact]
    public void An_exception_that_outlasts_the_take_back_does_not_stop_the_next_attempt()
    {
        var run = Run(Shop(at => at is { Region: 1, Seconds: > 15 } ? 2 : 0));
        Assert.True(run.HasStoppedInFirstRing);

        Assert.True(run.Pass(TimeSpan.FromMinutes(4)).Order(new(OrderKind.Resume)).Repeat().HasArrived);
    }

    [Fact]
    public void Without_reports_from_before_the_change_no_exception_is_new() =>
        Assert.True(Run(Shop(at => at.Region == 1 ? 2 : 0) with { History = TimeSpan.Zero }).HasArrived);

    [Fact]
    public void Instances_that_are_deployed_during_the_bake_still_show_a_new_exception() =>
        Assert.True(Run(Shop(at => at.HasChange ? 2 : 0) with { ReplacedAt = (_, _) => 15 }).HasStoppedInFirstRing);

    [Fact]
    public void A_flood_of_kinds_hides_no_new_one()
    {
        var scenario = Shop(at => at.HasChange ? 2 : 0);
        var rare = Enumerable.Range(0, 500).Select(i => new Thrown($"rare {i}", _ => 0.001));

        Assert.Contains(Kind, Run(scenario with { Exceptions = [.. scenario.Exceptions, .. rare] }).State.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Exceptions_are_not_requests()
    {
        var run = Run(Shop(_ => 2) with { Routes = [] });

        Assert.Equal([1, 2], run.State.RingsWithoutRequests);
        Assert.Null(run.State.Operations);
        Assert.True(Run(Shop(at => at.HasChange ? 2 : 0) with { Routes = [] }).HasStoppedInFirstRing);
    }

    private static TrafficSimulation Run(TrafficScenario scenario) => new TrafficSimulation(1, _ => scenario).Run();

    private static TrafficScenario Shop(Func<Moment, double> perSecond) => new([new("GET /", _ => new(2))])
    {
        Exceptions = [new(Kind, perSecond)], Instances = 1, IsStrict = true, Bake = TimeSpan.FromMinutes(1), History = TimeSpan.FromSeconds(50),
    };
}
