namespace Quicksilver.Simulation.Rollouts;

/// <summary>Applications that throw and handle exceptions all day, and changes that only an exception gives away.</summary>
internal static class ExceptionKinds
{
    public static IReadOnlyList<TrafficKind> All { get; } =
    [
        Bad("every call of a stream throws", _ => at => at.HasChange ? 2 : 0),
        Bad("a quiet page crashes", _ => at => at.HasChange ? 0.05 : 0),
        Bad("a rare exception becomes steady", _ => at => at.HasChange ? 1 : 1 / 1_800.0),
        Bad("exceptions begin minutes after the change", random =>
        {
            var delay = random.Next(400);
            return at => at.SinceChange > delay ? 1 : 0;
        }),
        Good("only the usual exceptions", _ => _ => 0),
        Good("a known exception gets five times as frequent", random =>
        {
            var usual = Math.Pow(10, -2.5 * random.NextDouble());
            return at => at.Seconds > 0 ? 5 * usual : usual;
        }),
        Good("an outage of the canary throws for up to three minutes", random =>
        {
            var (from, seconds) = (random.Next(600), random.Next(10, 180));
            return at => at.Region == 1 && at.IsWithin(from, seconds) ? 5 : 0;
        }),
        Good("a new exception begins in all regions", random =>
        {
            var from = random.Next(300);
            return at => at.Seconds > from ? 1 : 0;
        }),
        Deployment("instances throw while they start", isEverywhere: false, at => at.SinceStart < 15 ? 5 : 0),
        Deployment("a new build has a new steady exception", isEverywhere: true, at => at.SinceStart < at.Seconds ? 1 : 0),
    ];

    /// <summary>Gives a scenario steady, bursty and rare exceptions, and one for each failed request.</summary>
    public static TrafficKind Throwing(TrafficKind kind) => kind with
    {
        Create = random =>
        {
            var scenario = kind.Create(random);
            return scenario with { ThrowsOnFailure = true, Exceptions = [.. scenario.Exceptions, .. UsualOf(random)] };
        },
    };

    private static TrafficKind Bad(string name, Func<Random, Func<Moment, double>> perSecond) => Good(name, perSecond) with { IsBad = true };

    private static TrafficKind Good(string name, Func<Random, Func<Moment, double>> perSecond) => new(name, false, random =>
        TrafficKinds.Shop(random, 0.1, (_, _, usual) => usual) with { Exceptions = [new("FormatException in Shop.Prices", perSecond(random))] });

    private static TrafficKind Deployment(string name, bool isEverywhere, Func<Moment, double> perSecond) => new(name, false, random =>
    {
        var from = random.Next(30, 500);
        return Good(name, _ => perSecond).Create(random) with
        {
            ReplacedAt = (region, instance) => region == 1 || isEverywhere ? from + (60 * instance) : null,
        };
    });

    private static IEnumerable<Thrown> UsualOf(Random random)
    {
        for (var i = random.Next(1, 6); i > 0; i--)
        {
            var perSecond = Math.Pow(10, (4 * random.NextDouble()) - 2);
            yield return new($"steady {i}", _ => perSecond);
        }

        // Bursts of up to two minutes come every five minutes to every three hours, in each region at another time.
        for (var i = random.Next(1, 6); i > 0; i--)
        {
            var (period, seconds, phase) = (300 * Math.Pow(36, random.NextDouble()), random.Next(5, 120), random.Next(10_000, 20_000));
            yield return new($"bursty {i}", at => (at.Seconds + (phase * at.Region)) % period < seconds ? 3 : 0);
        }

        // From once in five minutes to once a day.
        for (var i = random.Next(5, 30); i > 0; i--)
        {
            var perSecond = Math.Pow(288, -random.NextDouble()) / 300;
            yield return new($"rare {i}", _ => perSecond);
        }
    }
}
