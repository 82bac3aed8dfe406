using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a strict plan stops a change that turns callers away, however short its bake is, and however soon it is tried again. Method: each
/// way to refuse callers in each of these situations, with several seeds.
/// </summary>
public sealed class RefusalTests
{
    private static readonly Dictionary<string, Route[]> s_refusals = new()
    {
        ["forbidden"] = [new("POST /pay", at => new(1) { ClientErrors = at.HasChange ? 1 : 0 }), new("GET /", _ => new(5))],
        ["form"] =
            [new("POST /pay", at => at.HasChange ? new(1) { ClientErrors = 1 } : new(1) { Redirects = 1 }), new("GET /", _ => new(5))],
        ["deleted"] = [Deleted("POST /pay", 1), new("GET /", _ => new(5)), Unrouted(1)],
        ["all deleted"] = [.. Enumerable.Range(0, 40).Select(i => Deleted($"GET /page{i}", 0.05)), Unrouted(2)],
    };

    public static MatrixTheoryData<string, int> Cases => new(s_refusals.Keys, [10, 40, 100]);

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_short_bake_is_extended_until_the_refusal_is_clear(string refusal, int seconds) =>
        AssertStopped(refusal, TimeSpan.FromSeconds(seconds), run => run.Run());

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_value_that_replaces_the_change_during_its_bake_is_stopped(string refusal, int seconds) =>
        AssertStopped(refusal, TimeSpan.FromMinutes(3), run => run.RunReplaced(TimeSpan.FromSeconds(seconds / 2.0)));

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_change_that_is_resumed_is_stopped_again(string refusal, int seconds) => AssertStopped(
        refusal,
        TimeSpan.FromMinutes(3),
        run => run.Run().Pass(TimeSpan.FromSeconds(3 * (seconds - 10))).Order(new(OrderKind.Resume)).Repeat());

    [Fact]
    public void A_steady_route_that_vanishes_with_the_change_among_many_bots_waits_for_a_person()
    {
        var bots = new Route(RequestCounter.Others, _ => new(5) { ClientErrors = 1 });
        Route[] routes = [Deleted("POST /pay", 0.2), new("GET /", _ => new(5)), Unrouted(0.2), bots];

        Assert.True(new TrafficSimulation(1, _ => Shop(routes, TimeSpan.FromMinutes(5))).Run().State is { AwaitsDecision: true, Ring: 1 });
    }

    [Fact]
    public void A_new_page_that_refuses_everybody_waits_for_a_person_although_its_visitors_come_late()
    {
        Route[] routes = [new("GET /new", at => new(at.SinceChange > 90 ? 1 : 0) { ClientErrors = 1 }), new("GET /", _ => new(5))];

        Assert.True(new TrafficSimulation(1, _ => Shop(routes, TimeSpan.FromMinutes(5))).Run().State is { AwaitsDecision: true, Ring: 1 });
    }

    private static void AssertStopped(string refusal, TimeSpan bake, Func<TrafficSimulation, TrafficSimulation> act) => Assert.All(
        Enumerable.Range(1, 3),
        seed => Assert.True(act(new(seed, _ => Shop(s_refusals[refusal], bake))).HasStoppedInFirstRing));

    private static TrafficScenario Shop(Route[] routes, TimeSpan bake) =>
        new(routes) { Instances = 2, Bake = bake, History = TimeSpan.FromMinutes(5), IsStrict = true };

    private static Route Deleted(string name, double perSecond) => new(name, at => new(at.HasChange ? 0 : perSecond));

    private static Route Unrouted(double perSecond) =>
        new(RequestCounter.Others, at => new(at.HasChange ? perSecond : 0) { ClientErrors = 1 });
}
