using Quicksilver.Core;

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

    [Theory]
    [InlineData(0, 0, 90)]
    [InlineData(0.01, 0, 0)]
    [InlineData(0.01, 1, 0)]
    public void A_launch_that_refuses_everybody_waits_for_a_person(double perSecondBefore, double refusedBefore, int firstVisitor)
    {
        Service Serve(Moment at) =>
            at.SinceChange > firstVisitor ? new(1) { ClientErrors = 1 } : new(perSecondBefore) { ClientErrors = refusedBefore };
        var scenario = Shop([new("GET /new", Serve), new("GET /", _ => new(5))], TimeSpan.FromMinutes(5));

        var run = new TrafficSimulation(1, _ => scenario with { History = TimeSpan.FromMinutes(30) }).Run();

        Assert.True(run.State is { AwaitsDecision: true, Ring: 1 });
    }

    [Theory]
    [InlineData(true, 0.007, "GET /login")]
    [InlineData(false, 0.002, "GET static assets")]
    public void Quiet_pages_that_turn_everybody_away_stop_although_another_route_answers(bool redirect, double perSecond, string other)
    {
        var refused = redirect ? new Service(perSecond) { Redirects = 1 } : new Service(perSecond) { ClientErrors = 1 };
        var pages = Enumerable.Range(0, 30).Select(i => new Route($"GET /page{i}", at => at.HasChange ? refused : new(perSecond)));
        var scenario = Shop([.. pages, new(other, at => new(at.HasChange || !redirect ? 0.2 : 0.005))], TimeSpan.FromMinutes(10));

        var run = new TrafficSimulation(1, _ => scenario with { History = TimeSpan.FromMinutes(30) }).Run();

        Assert.True(run.HasStoppedInFirstRing || run.State is { AwaitsDecision: true, Ring: 1 });
    }

    [Fact]
    public void A_scanner_in_the_evening_of_a_long_bake_is_no_collapse()
    {
        var page = new Route("GET /", at => new(Math.Clamp(1 - (at.Seconds / 4_000), 0.3, 1)));
        var scanner = new Route(RequestCounter.Others, at => new(at.Region == 1 && at.IsWithin(3_600, 360) ? 2 : 0) { ClientErrors = 1 });

        Assert.True(new TrafficSimulation(1, _ => Shop([page, scanner], TimeSpan.FromMinutes(70))).Run().HasArrived);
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
