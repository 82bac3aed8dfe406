using Quicksilver.Core;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>The kinds of changes that turn callers away without a server error, and the innocent traffic that resembles them.</summary>
internal static class RefusalKinds
{
    private const string Checkout = TrafficKinds.Checkout;

    public static IReadOnlyList<TrafficKind> All { get; } =
    [
        Bad("a rate limit refuses nearly everybody", (_, at, usual) => at.HasChange ? usual with { ClientErrors = 0.97 } : usual),
        Bad("a block list refuses most callers", (_, at, usual) => at.HasChange ? usual with { ClientErrors = 0.75 } : usual),
        Bad("one route is forbidden", (name, at, usual) => name == Checkout && at.HasChange ? usual with { ClientErrors = 1 } : usual),
        Bad("one route sends everybody to sign in", (name, at, usual) =>
            name == Checkout && at.HasChange ? usual with { Redirects = 1 } : usual),
        Bad("refused callers retry", (name, at, usual) =>
            name == Checkout && at.HasChange ? new(5 * usual.PerSecond) { ClientErrors = 0.98 } : usual),
        Bad("a quota runs out after a while", (_, at, usual) => at.SinceChange > 200 ? usual with { ClientErrors = 1 } : usual),
        new("one route is deleted", true, random => Unrouted(random, name => name == Checkout)),
        new("all routes are deleted", true, random => Unrouted(random, _ => true)),
        new("a route is deleted from a cache", true, random => Unrouted(random, name => name == Checkout, after: random.Next(60, 200))),
        new("a route is deleted after a scan", true, random =>
        {
            var (from, perSecond) = (random.Next(-3_000, -600), Math.Pow(100, random.NextDouble()));
            return WithOthers(Unrouted(random, name => name == Checkout), at => at.IsWithin(from, 300) ? perSecond : 0);
        }),
        new("a route is deleted, and other regions have many bots", true, random =>
            WithOthers(Unrouted(random, name => name == Checkout), at => at.Region == 1 ? 0.01 : 10)),
        new("a new route is deleted", true, random =>
        {
            var from = -random.Next(300, 1_800);
            return Unrouted(random, name => name == Checkout, (name, at, usual) => name == Checkout && at.Seconds < from ? new(0) : usual);
        }),
        new("all routes are deleted after a pause", true, random =>
        {
            var (from, seconds) = (random.Next(-4_000, -2_100), random.Next(600, 1_800));
            return Unrouted(random, _ => true, (_, at, usual) => at.IsWithin(from, seconds) ? new(0) : usual);
        }),
        new("a route is deleted after an outage", true, random =>
        {
            var from = -random.Next(600, 3_000);
            return Unrouted(
                random, name => name == Checkout, (_, at, usual) => at.IsWithin(from, 180) ? usual with { Failing = 1 } : usual);
        }),
        Bad("a form that redirects is forbidden", (name, at, usual) =>
            name == Checkout ? usual with { ClientErrors = at.HasChange ? 1 : 0, Redirects = at.HasChange ? 0 : 0.95 } : usual),
        new("a route is forbidden after an attack on it", true, random =>
        {
            var from = -random.Next(400, 3_000);
            Service Serve(Moment at, Service usual) => at.IsWithin(from, 300)
                ? new(20 * usual.PerSecond) { ClientErrors = 0.95 }
                : usual with { ClientErrors = at.HasChange ? 1 : 0 };
            return Shop(random, (name, at, usual) => name == Checkout ? Serve(at, usual) : usual);
        }),

        Good("the first ring is idle", _ => (_, at, usual) => at.Region == 1 ? new(0) : usual),
        Good("the first ring becomes idle", random =>
        {
            var from = random.Next(-1_800, 1_200);
            return (_, at, usual) => at.Region == 1 && at.Seconds > from ? new(0) : usual;
        }),
        new("bots ask for paths without a route", false, random => WithBots(random, Shop(random, (_, _, usual) => usual))),
        new("only bots visit an idle ring", false, random =>
            WithBots(random, Shop(random, (_, at, usual) => at.Region == 1 ? new(0) : usual))),
        new("visitors come and go among bots", false, random =>
        {
            var (period, phase) = (random.Next(300, 1_800), random.Next(4_000, 9_000));
            return WithBots(random, Shop(random, (name, at, usual) =>
                (at.Seconds + (phase * name[^1])) % period < period / 3.0 ? usual : new(0)));
        }),
        new("a route has long been broken", false, random => WithRareRoute(random, new() { Failing = 1 })),
        new("a route has long refused its callers", false, random => WithRareRoute(random, new() { ClientErrors = 1 })),
        new("a route always redirects", false, random => WithRareRoute(random, new() { Redirects = 1 })),
        new("a route is renamed among bots", false, random =>
        {
            var shop = WithBots(random, Shop(random, (_, _, usual) => usual));
            var old = shop.Routes[0];
            var before = old with { Serve = at => at.HasChange ? new(0) : old.Serve(at) };
            var after = new Route("POST /pay", at => at.HasChange ? old.Serve(at) : new(0));
            return shop with { Routes = [before, after, .. shop.Routes.Skip(1)] };
        }),
        Good("the change retires a route", _ => (name, at, usual) => name == Checkout && at.HasChange ? new(0) : usual),
        new("a poller ends among bots", false, random =>
        {
            var end = random.Next(-600, 900);
            return WithBots(random, Shop(random, (name, at, usual) => name == Checkout && at.Seconds > end ? new(0) : usual));
        }),
        new("more routes are busy than a report can carry", false, random =>
        {
            var pages = Enumerable.Range(1, random.Next(60, 250)).Select(i => new Route($"GET /page{i}", _ => new(0.2 + (5.0 / i))));
            var search = new Route("GET /search", _ => new(3) { ClientErrors = 0.3 });
            var history = TimeSpan.FromMinutes(random.Next(1, 20));
            return WithOthers(new([.. pages, search]) { Instances = random.Next(1, 3), History = history }, _ => 1);
        }),
        new("a form moves to a new action", false, random =>
        {
            var shop = Shop(random, (_, _, usual) => usual);
            Service Serve(Moment at, bool isUsed) => isUsed ? shop.Routes[0].Serve(at) with { Redirects = 0.9 } : new(0);
            Route[] forms = [new(Checkout, at => Serve(at, !at.HasChange)), new("POST /pay", at => Serve(at, at.HasChange))];
            return shop with { Routes = [.. forms, .. shop.Routes.Skip(1)] };
        }),
        Good("sign-ins fail everywhere for a while", random =>
        {
            var (from, seconds) = (random.Next(-100, 500), random.Next(30, 400));
            return (_, at, usual) => at.IsWithin(from, seconds) ? usual with { ClientErrors = 1 } : usual;
        }),
        Good("sign-ins fail in the canary for half a minute", random =>
        {
            var from = random.Next(600);
            return (_, at, usual) => at.Region == 1 && at.IsWithin(from, 30) ? usual with { ClientErrors = 1 } : usual;
        }),
        Good("a route began to refuse its callers before the change", random =>
        {
            var from = -random.Next(150, 1_800);
            return (name, at, usual) => name == Checkout && at.Seconds > from ? usual with { ClientErrors = 1 } : usual;
        }),
    ];

    private static TrafficKind Bad(string kind, Func<string, Moment, Service, Service> change) =>
        new(kind, true, random => Shop(random, change));

    private static TrafficKind Good(string kind, Func<Random, Func<string, Moment, Service, Service>> trouble) =>
        new(kind, false, random => Shop(random, trouble(random)));

    /// <summary>The checkout has at least 60 requests in a bake.</summary>
    private static TrafficScenario Shop(Random random, Func<string, Moment, Service, Service> serve) =>
        TrafficKinds.Shop(random, 0.1, serve);

    /// <summary>With the change, the requests of some routes match none, and get a 404.</summary>
    /// <param name="after">The seconds until the change takes effect.</param>
    private static TrafficScenario Unrouted(
        Random random, Func<string, bool> isDeleted, Func<string, Moment, Service, Service>? serve = null, int after = 0)
    {
        var shop = Shop(random, serve ?? ((_, _, usual) => usual));
        var deleted = shop.Routes.Where(route => isDeleted(route.Name)).ToList();
        var gone = deleted.Select(route => route with { Serve = at => at.SinceChange >= after ? new(0) : route.Serve(at) });
        return WithOthers(
            shop with { Routes = [.. gone, .. shop.Routes.Except(deleted)] },
            at => at.SinceChange >= after ? deleted.Sum(route => route.Serve(at).PerSecond) : 0);
    }

    /// <summary>A few bots always call, and a scanner visits the first region at some time.</summary>
    private static TrafficScenario WithBots(Random random, TrafficScenario scenario)
    {
        var (steady, scanning) = (random.NextDouble(), Math.Pow(100, random.NextDouble()));
        var (from, seconds) = (random.Next(-600, 600), random.Next(60, 1_800));
        return WithOthers(scenario, at => steady + (at.Region == 1 && at.IsWithin(from, seconds) ? scanning : 0));
    }

    /// <summary>Adds requests that match no route.</summary>
    private static TrafficScenario WithOthers(TrafficScenario scenario, Func<Moment, double> perSecond) =>
        scenario with { Routes = [.. scenario.Routes, new(RequestCounter.Others, at => new(perSecond(at)) { ClientErrors = 1 })] };

    /// <summary>The route has from one request in an hour to one in a second.</summary>
    private static TrafficScenario WithRareRoute(Random random, Service service)
    {
        var perSecond = Math.Pow(3_600, random.NextDouble()) / 3_600;
        var shop = Shop(random, (_, _, usual) => usual);
        return shop with { Routes = [.. shop.Routes, new("GET /export", _ => service with { PerSecond = perSecond })] };
    }
}
