namespace Quicksilver.Simulation.Rollouts;

/// <summary>The kinds of bad changes and of innocent trouble with which the gate was designed.</summary>
internal static class TrafficKinds
{
    public const string Checkout = "POST /checkout";

    /// <summary>As the feature file of Cloudflare in November 2025, and the quota policy of Google Cloud in June 2025.</summary>
    public static TrafficKind AllFail { get; } = new("all requests fail", true, random =>
    {
        var delay = random.Next(2) * random.Next(200);
        return Shop(random, 1 / 60.0, (_, at, usual) => at.SinceChange >= delay ? usual with { Failing = 1 } : usual);
    });

    public static IReadOnlyList<TrafficKind> All { get; } =
    [
        AllFail,

        // As a flag that is on for a part of the users.
        Breaking("a part of one route fails", 0.2, (_, usual) => usual with { Failing = 0.25 }),
        Breaking("one route fails", 0.04, (_, usual) => usual with { Failing = 1 }),
        Breaking("one route hangs", 0.04, (_, usual) => usual with { Hanging = 1 }),

        // As the regular expression of Cloudflare in July 2019.
        Breaking("one route is slow", 0.04, (_, usual) => usual with { Seconds = 5 }),
        Breaking("a pool is used up over time", 0.2, (at, usual) => usual with { Failing = Math.Min(1, at.SinceChange!.Value / 900) }),
        Breaking("failures come and go", 0.2, (at, usual) => usual with { Failing = at.SinceChange % 200 < 60 ? 0.8 : 0 }),
        new("a new route fails", true, random => Shop(
            random, 0.1, (name, at, usual) => name == Checkout ? new(at.HasChange ? usual.PerSecond : 0) { Failing = 0.5 } : usual)),

        // As the invalid setting of Facebook in September 2010.
        new("the canary overloads a shared database", true, random => Shop(
            random, 0.1, (name, at, usual) => name == Checkout && at.Seconds > 20 ? usual with { Failing = 0.5 } : usual)),
        new("a program without operations fails", true, random =>
            Shop(random, 0.5, (_, at, usual) => at.HasChange ? usual with { Failing = 0.1 } : usual) with { NamesNoOperations = true }),

        Innocent("nothing happens", _ => (_, _, usual) => usual),
        Innocent("a shared outage", random =>
        {
            var (from, seconds, share) = (random.Next(-100, 500), random.Next(30, 600), Math.Min(1, 0.1 + random.NextDouble()));
            return (_, at, usual) => at.IsWithin(from, seconds) ? usual with { Failing = share } : usual;
        }),
        Innocent("a short outage of the canary", random =>
        {
            var from = random.Next(600);
            return (_, at, usual) => at.Region == 1 && at.IsWithin(from, 30) ? usual with { Failing = 1 } : usual;
        }),
        Innocent("impatient callers", random =>
        {
            var period = random.Next(30, 600);
            return (_, at, usual) => usual with { Failing = 0.04 + (0.02 * Math.Sin(at.Seconds / period)) };
        }),
        Innocent("a noisy route gets busy", _ =>
            (name, at, usual) => name == Checkout ? new(usual.PerSecond * (at.Seconds > 0 ? 10 : 1)) { Failing = 0.3 } : usual),
        Innocent("a route fails in bursts", random =>
        {
            var period = random.Next(100, 900);
            return (name, at, usual) => name == Checkout && (at.Seconds + 4_000) % period < 30 ? usual with { Failing = 0.8 } : usual;
        }),
        Innocent("a route was failing before", _ => (name, at, usual) => name == Checkout && at.Seconds > -900 ? usual with { Failing = 0.7 } : usual),
        Innocent("a block list works", _ => (_, at, usual) => at.HasChange ? usual with { ClientErrors = 0.4 } : usual),
        new("a deployment with long polls", false, random =>
        {
            var from = random.Next(-200, 900);
            static Service Serve(string name, Moment at, Service usual) => name == Checkout
                ? new(Math.Min(2, usual.PerSecond)) { Seconds = 40 }
                : usual with { Failing = at.SinceStart < 15 ? 0.2 : usual.Failing };
            return Shop(random, 1 / 60.0, Serve) with { ReplacedAt = (_, instance) => from + (30 * instance) };
        }),
    ];

    /// <param name="least">The requests per second that give the checkout 20 failures in a bake.</param>
    private static TrafficKind Breaking(string kind, double least, Func<Moment, Service, Service> change) =>
        new(kind, true, random => Shop(random, least, (name, at, usual) => name == Checkout && at.HasChange ? change(at, usual) : usual));

    private static TrafficKind Innocent(string kind, Func<Random, Func<string, Moment, Service, Service>> trouble) =>
        new(kind, false, random => Shop(random, 1 / 60.0, trouble(random)));

    /// <summary>The checkout has up to 1,000 requests a second, and the other routes together up to 20 times as many.</summary>
    public static TrafficScenario Shop(Random random, double least, Func<string, Moment, Service, Service> serve)
    {
        var perSecond = least * Math.Pow(1_000 / least, Math.Pow(random.NextDouble(), 2));
        var others = random.Next(10) == 0 ? 50 : random.Next(6);
        Route RouteOf(string name, double rate)
        {
            var usual = new Service(rate) { Failing = 0.02 * Math.Pow(random.NextDouble(), 3) };
            return new(name, at => serve(name, at, usual));
        }

        var pages = Enumerable.Range(0, others).Select(i => RouteOf($"GET /page{i}", perSecond * 20 * random.NextDouble() / others));
        return new([RouteOf(Checkout, perSecond), .. pages]) { Instances = random.Next(1, 6) };
    }
}
