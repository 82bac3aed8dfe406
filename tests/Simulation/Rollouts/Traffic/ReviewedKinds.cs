namespace Quicksilver.Simulation.Rollouts;

/// <summary>A model wrote these kinds from the product's promise alone, without knowledge of the gate.</summary>
/// <remarks>A named incident gives a kind its shape, but not its numbers. A bad change should hurt 30 callers or more.</remarks>
internal static class ReviewedKinds
{
    public static IReadOnlyList<TrafficKind> All { get; } =
    [
        new("A blank field breaks every operation", true, BlankField),
        new("A costly rule slows everything", true, CostlyRule),
        new("A generated file is bad in turns", true, BadInTurns),
        new("A rare operation loses its credentials", true, WrongCredentials),
        new("A dependency's new address never answers", true, SilentAddress),
        new("A lower quota bites after a delay", true, LowerQuota),
        new("One group of customers fails", true, OneGroupFails),
        new("Leaked connections drain the pools", true, LeakedConnections),
        new("One operation loses its cache", true, LostCache),
        new("A short timeout starts a retry storm", true, RetryStorm),
        new("An operation breaks beside a noisy one", true, BreakBesideNoise),
        new("A shared dependency is down", false, SharedOutage),
        new("A shared database is slow", false, SharedSlowness),
        new("A deployment starts cold instances", false, Deployment),
        new("Impatient callers give up", false, ImpatientCallers),
        new("A partner fails in recurring bursts", false, NoisyPartner),
        new("A scanner collects client errors", false, Scanner),
        new("Streams and long polls stay open", false, LongRequests),
        new("A campaign shifts the traffic", false, Campaign),
        new("One instance was already sick", false, SickInstance),
        new("A regional database fails over", false, Failover),
        new("A quiet application has stray failures", false, QuietApplication),
    ];

    // At Google Cloud on 12 June 2025, a policy with blank fields crashed the service that checks API requests.
    private static TrafficScenario BlankField(Random random)
    {
        var failing = Between(random, 0.7, 1);
        var application = Application(random, Scale(random, 0.1, 3000));
        return OnAll(application, (at, usual) => at.HasChange ? usual with { Failing = failing } : usual);
    }

    // At Cloudflare on 2 July 2019, a regular expression in a firewall rule used up the processors.
    private static TrafficScenario CostlyRule(Random random)
    {
        var factor = Scale(random, 20, 100);
        var failing = random.Next(2) == 0 ? 0 : Between(random, 0.1, 0.8);
        var application = Application(random, Scale(random, 1, 300));
        return OnAll(application, (at, usual) => at.HasChange ? Worse(usual, failing, factor) : usual);
    }

    // At Cloudflare on 18 November 2025, a file that was generated every five minutes was sometimes good and sometimes too large.
    private static TrafficScenario BadInTurns(Random random)
    {
        var turn = Between(random, 60, 300);
        var phase = Between(random, 0, 2 * turn);
        var failing = Between(random, 0.6, 1);
        var application = Application(random, Scale(random, 0.5, 1000));
        return OnAll(application, (at, usual) =>
            at.HasChange && Recurs(at.Seconds + phase, 2 * turn, turn) ? Worse(usual, failing) : usual);
    }

    // At Cloudflare on 21 March 2025, a rotation left R2 with deleted credentials, and all writes failed.
    private static TrafficScenario WrongCredentials(Random random)
    {
        var minutes = random.Next(4) == 0 ? 30 : 10;
        var perSecond = Scale(random, 32, 150) / (minutes * 60);
        var scenario = WithRoute(random, "PUT /files/{id}", perSecond, (at, usual) => at.HasChange ? Worse(usual, 1) : usual);
        return scenario with { Bake = TimeSpan.FromMinutes(minutes) };
    }

    // A firewall drops the packets to the new address, and the client has no timeout.
    private static TrafficScenario SilentAddress(Random random)
    {
        var hanging = Between(random, 0.5, 0.99);
        return WithRoute(random, "POST /payments", Scale(random, 0.15, 10), (at, usual) =>
            at.HasChange ? usual with { Hanging = hanging } : usual);
    }

    // At Google on 14 December 2020, a lowered quota blocked writes, and sign-ins failed once the data had become stale.
    private static TrafficScenario LowerQuota(Random random)
    {
        var delay = Between(random, 90, 450);
        var failing = Between(random, 0.7, 1);
        return WithRoute(random, "POST /tokens", Scale(random, 0.4, 200), (at, usual) =>
            at.SinceChange > delay ? Worse(usual, failing) : usual);
    }

    // A routing table names the wrong database for one shard, so all of its customers fail.
    private static TrafficScenario OneGroupFails(Random random)
    {
        var share = 1.0 / random.Next(3, 13);
        return WithRoute(random, "GET /accounts/{id}", Scale(random, 50, 10000) / (600 * share), (at, usual) =>
            at.HasChange ? Worse(usual, share) : usual);
    }

    // A new code path keeps its connections, and one instance after another runs out of them.
    private static TrafficScenario LeakedConnections(Random random)
    {
        var emptyAfter = Draw(random, 16, 100, 420);
        return WithRoute(random, "POST /orders", Scale(random, 0.5, 50), (at, usual) =>
        {
            var drained = Ramp((at.SinceChange ?? 0) - emptyAfter[at.Instance % emptyAfter.Length], 60);
            return Worse(usual, 0.9 * drained, 1 + (15 * drained));
        });
    }

    // Nothing is written to the cache any more. The answers stay correct, but they take seconds once the old entries expire.
    private static TrafficScenario LostCache(Random random)
    {
        var lifetime = Between(random, 10, 180);
        var extra = Between(random, 3, 9);
        return WithRoute(random, "GET /catalog", Scale(random, 0.2, 100), (at, usual) =>
            usual with { Seconds = usual.Seconds + (extra * Ramp(at.SinceChange ?? 0, lifetime)) });
    }

    // The timeout cuts off ordinary calls. The surviving answers look faster, and retries multiply the traffic.
    private static TrafficScenario RetryStorm(Random random)
    {
        var failing = Between(random, 0.25, 0.7);
        return WithRoute(random, "POST /quotes", Scale(random, 0.3, 300), (at, usual) =>
            at.HasChange ? Worse(usual, failing, 0.7) with { PerSecond = usual.PerSecond / (1 - failing) } : usual);
    }

    // A flag breaks the checkout while a busier operation fails as often as it always has.
    private static TrafficScenario BreakBesideNoise(Random random)
    {
        var noisy = new Service(Scale(random, 2, 100)) { Failing = Between(random, 0.05, 0.3) };
        var failing = Between(random, 0.5, 1);
        var scenario = WithRoute(random, "POST /checkout", Scale(random, 0.12, 2), (at, usual) =>
            at.HasChange ? Worse(usual, failing) : usual);
        return Add(scenario, new Route("GET /previews", _ => noisy));
    }

    // All regions lose the same dependency within seconds of each other, and it returns well before three bakes have passed.
    private static TrafficScenario SharedOutage(Random random)
    {
        var start = Between(random, -120, 540);
        var length = Between(random, 120, 720);
        var lags = Draw(random, 3, 0, 15);
        var failing = Between(random, 0.2, 1);
        var exposure = Draw(random, 3, 0.85, 1);
        return WithRoute(random, "POST /payments", Scale(random, 0.1, 300), (at, usual) =>
            at.IsWithin(start + Local(lags, at), length) ? Worse(usual, failing * Local(exposure, at)) : usual);
    }

    // A backup slows the database that all regions use.
    private static TrafficScenario SharedSlowness(Random random)
    {
        var start = Between(random, 0, 900);
        var length = Between(random, 120, 480);
        var factor = Scale(random, 4, 30);
        return OnAll(Application(random, Scale(random, 0.5, 300)), (at, usual) =>
            at.IsWithin(start, length) ? Worse(usual, 0, 1 + (factor * Ramp(at.Seconds - start, 45))) : usual);
    }

    // Instances are replaced one by one and region by region. Each starts slowly and drops a few of its first requests.
    private static TrafficScenario Deployment(Random random)
    {
        var start = Between(random, -120, 400);
        var step = Between(random, 20, 60);
        var regionLag = Between(random, 0, 600);
        var warmUp = Between(random, 10, 45);
        var factor = Between(random, 2, 10);
        var failing = Between(random, 0, 0.05);
        var scenario = OnAll(Application(random, Scale(random, 0.5, 500)), (at, usual) =>
        {
            var cold = 1 - Ramp(at.SinceStart, warmUp);
            return Worse(usual, failing * cold, 1 + (factor * cold));
        });
        return scenario with { ReplacedAt = (region, instance) => start + ((region - 1) * regionLag) + (instance * step) };
    }

    // Each keystroke cancels the previous search. The share differs by region and drifts over time.
    private static TrafficScenario ImpatientCallers(Random random)
    {
        var share = Between(random, 0.05, 0.3);
        var habits = Draw(random, 3, 0.7, 1.3);
        var phases = Draw(random, 3, 0, Math.Tau);
        var period = Between(random, 600, 3000);
        return WithRoute(random, "GET /suggestions", Scale(random, 0.2, 500), (at, usual) =>
            Worse(usual, share * Local(habits, at) * (1 + (0.2 * Math.Sin((Math.Tau * at.Seconds / period) + Local(phases, at))))));
    }

    // The bursts have come all hour, and each region has them at its own times.
    private static TrafficScenario NoisyPartner(Random random)
    {
        var period = Between(random, 180, 900);
        var length = Between(random, 15, 60);
        var phases = Draw(random, 3, 0, period);
        var failing = Between(random, 0.15, 0.7);
        return WithRoute(random, "GET /shipping-rates", Scale(random, 0.1, 30), (at, usual) =>
            Worse(usual, Recurs(at.Seconds + Local(phases, at), period, length) ? failing : 0.01));
    }

    // A crawler asks the first region for pages that do not exist.
    private static TrafficScenario Scanner(Random random)
    {
        var start = Between(random, 0, 450);
        var length = Between(random, 120, 1800);
        var factor = Scale(random, 3, 50);
        return WithRoute(random, "GET /pages/{name}", Scale(random, 0.1, 20), (at, usual) =>
            at.Region == 1 && at.IsWithin(start, length)
                ? usual with { PerSecond = usual.PerSecond * factor, ClientErrors = 1 - (1 / factor), Failing = usual.Failing / factor }
                : usual);
    }

    // These operations have always taken long, and some of their callers have always left early.
    private static TrafficScenario LongRequests(Random random)
    {
        var poll = new Service(Scale(random, 0.1, 4)) { Seconds = Between(random, 20, 60), Failing = Between(random, 0, 0.08) };
        var stream = new Service(Scale(random, 0.02, 0.5)) { Seconds = Between(random, 120, 900), Failing = Between(random, 0, 0.3) };
        var application = Application(random, Scale(random, 0.2, 200));
        return Add(application, new Route("GET /updates", _ => poll), new Route("GET /events", _ => stream));
    }

    // A mailing sends the first region's callers to an operation that was always slower and less reliable than the others.
    private static TrafficScenario Campaign(Random random)
    {
        var start = Between(random, -60, 400);
        var growth = Scale(random, 3, 20);
        var failing = Between(random, 0.01, 0.06);
        return WithRoute(random, "POST /coupons", Scale(random, 0.1, 20), (at, usual) =>
        {
            var load = at.Region == 1 ? Ramp(at.Seconds - start, 120) : 0;
            return Worse(usual, failing, 5 + (3 * load)) with { PerSecond = usual.PerSecond * (1 + (growth * load)) };
        });
    }

    // One host in the first region has had a faulty network card since well before the change.
    private static TrafficScenario SickInstance(Random random)
    {
        var start = -Between(random, 900, 5400);
        var failing = Between(random, 0.05, 0.4);
        return OnAll(Application(random, Scale(random, 0.5, 500)), (at, usual) =>
            at.Region == 1 && at.Instance == 0 && at.Seconds >= start ? Worse(usual, failing, 2) : usual);
    }

    // Writes fail for some seconds in one region, and then they recover while the change stays in place.
    private static TrafficScenario Failover(Random random)
    {
        var region = random.Next(1, 3);
        var start = Between(random, 30, 1100);
        var length = Between(random, 5, 20);
        var failing = Between(random, 0.4, 1);
        return WithRoute(random, "POST /orders", Scale(random, 0.05, 1), (at, usual) =>
            at.Region == region && at.IsWithin(start, length) ? Worse(usual, failing) : usual);
    }

    // An internal application gets a few requests a minute, and it may have started only recently.
    private static TrafficScenario QuietApplication(Random random)
    {
        var failing = Between(random, 0.005, 0.05);
        var scenario = OnAll(Application(random, Scale(random, 1.0 / 60, 0.2)), (_, usual) => Worse(usual, failing));
        return scenario with { History = TimeSpan.FromMinutes(random.Next(10, 61)), NamesNoOperations = random.Next(5) == 0 };
    }

    // A few operations get most of the traffic, and one application in ten is large.
    private static TrafficScenario Application(Random random, double perSecond)
    {
        var isLarge = random.Next(10) == 0;
        var count = isLarge ? random.Next(12, 25) : random.Next(2, 7);
        var total = Enumerable.Range(1, count).Sum(rank => 1.0 / rank);
        var routes = new List<Route>();
        for (var rank = 1; rank <= count; rank++)
        {
            routes.Add(Healthy(random, $"GET /resource{rank}", perSecond / (rank * total)));
        }

        return new TrafficScenario(routes) { Rings = random.Next(2, 4), Instances = isLarge ? random.Next(8, 13) : random.Next(2, 7) };
    }

    // The given rate is that of the first region, and the other regions are smaller or larger.
    private static Route Healthy(Random random, string name, double perSecond)
    {
        double[] sizes = [1, Scale(random, 0.5, 3), Scale(random, 0.5, 3)];
        var usual = new Service(perSecond) { Seconds = Scale(random, 0.015, 0.2), Failing = Scale(random, 0.00005, 0.005) };
        return new Route(name, at => usual with { PerSecond = perSecond * Local(sizes, at) });
    }

    private static TrafficScenario WithRoute(Random random, string name, double perSecond, Func<Moment, Service, Service> effect) =>
        Add(Application(random, Math.Min(3000, perSecond * Scale(random, 1, 200))), Affect(Healthy(random, name, perSecond), effect));

    private static TrafficScenario OnAll(TrafficScenario scenario, Func<Moment, Service, Service> effect) =>
        scenario with { Routes = [.. scenario.Routes.Select(route => Affect(route, effect))] };

    private static TrafficScenario Add(TrafficScenario scenario, params Route[] routes) =>
        scenario with { Routes = [.. scenario.Routes, .. routes] };

    private static Route Affect(Route route, Func<Moment, Service, Service> effect) => new(route.Name, at => effect(at, route.Serve(at)));

    private static Service Worse(Service usual, double failing, double slower = 1) =>
        usual with { Failing = Math.Min(1, usual.Failing + failing), Seconds = usual.Seconds * slower };

    private static bool Recurs(double seconds, double period, double length) => seconds - (Math.Floor(seconds / period) * period) < length;

    private static double Ramp(double seconds, double length) => Math.Clamp(seconds / length, 0, 1);

    private static double Local(double[] byRegion, Moment at) => byRegion[(at.Region - 1) % byRegion.Length];

    private static double[] Draw(Random random, int count, double low, double high) =>
        [.. Enumerable.Range(0, count).Select(_ => Between(random, low, high))];

    private static double Between(Random random, double low, double high) => low + (random.NextDouble() * (high - low));

    // Each order of magnitude is equally likely.
    private static double Scale(Random random, double low, double high) => low * Math.Pow(high / low, random.NextDouble());
}
