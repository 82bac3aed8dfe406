namespace Quicksilver.Simulation.Rollouts;

/// <summary>Where and when a request is served.</summary>
/// <param name="Region">From 1. Region 1 is the first ring, and each further region is the next ring.</param>
/// <param name="Instance">From 0.</param>
/// <param name="Seconds">The time since the change was written. It is negative before that.</param>
/// <param name="SinceChange">For how many seconds this region has had the change; null while it does not have it.</param>
/// <param name="SinceStart">For how many seconds this instance has run.</param>
internal readonly record struct Moment(int Region, int Instance, double Seconds, double? SinceChange, double SinceStart)
{
    /// <summary>The keys and values that this region has.</summary>
    public required IReadOnlyDictionary<string, int> Rows { get; init; }

    public bool HasChange => SinceChange is not null;

    public bool IsWithin(double from, double seconds) => Seconds >= from && Seconds < from + seconds;
}

/// <summary>What the callers of one operation get. The shares are probabilities from 0 to 1, and all other requests are answered.</summary>
/// <param name="PerSecond">The requests of the whole region, which its instances share equally.</param>
internal readonly record struct Service(double PerSecond)
{
    /// <summary>The share that ends with a server error or an exception, or whose caller gives up.</summary>
    public double Failing { get; init; }

    /// <summary>The share that never ends.</summary>
    public double Hanging { get; init; }

    /// <summary>The share that gets an answer such as 403 or 404.</summary>
    public double ClientErrors { get; init; }

    /// <summary>The share that gets an answer such as 302.</summary>
    public double Redirects { get; init; }

    /// <summary>The share that throws an exception which no status shows.</summary>
    public double Throwing { get; init; }

    /// <summary>The median duration of an answer. Single answers take from a third of it to three times as long.</summary>
    public double Seconds { get; init; } = 0.03;
}

/// <param name="Serve">Is asked every few seconds for each instance.</param>
internal sealed record Route(string Name, Func<Moment, Service> Serve);

/// <summary>A kind of exception that no request shows.</summary>
/// <param name="PerSecond">In the whole region.</param>
internal sealed record Thrown(string Kind, Func<Moment, double> PerSecond);

/// <summary>One application, whose instances always report that they are healthy, and one change.</summary>
internal sealed record TrafficScenario(IReadOnlyList<Route> Routes)
{
    /// <summary>Each ring has one region.</summary>
    public int Rings { get; init; } = 2;

    /// <summary>The instances in each region.</summary>
    public int Instances { get; init; } = 3;

    public TimeSpan Bake { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>For how long the application has run when the change is written.</summary>
    public TimeSpan History { get; init; } = TimeSpan.FromHours(1);

    /// <summary>By region and instance: when a deployment replaces that instance, as <see cref="Moment.Seconds"/>; null for never.</summary>
    public Func<int, int, double?> ReplacedAt { get; init; } = static (_, _) => null;

    /// <summary>True for programs that report by themselves, and name no operations.</summary>
    public bool NamesNoOperations { get; init; }

    /// <summary>When a kill switch is pushed before the change, as <see cref="Moment.Seconds"/>; null for never.</summary>
    public int? PushedAt { get; init; }

    public bool IsStrict { get; init; }

    public IReadOnlyList<Thrown> Exceptions { get; init; } = [];

    /// <summary>True if each failed request also throws an exception.</summary>
    public bool ThrowsOnFailure { get; init; }
}

/// <summary>A kind of change or trouble. Each seed gives another scenario of that kind.</summary>
/// <param name="IsBad">True if the change must stop in the first ring, and false if it must arrive everywhere.</param>
internal sealed record TrafficKind(string Name, bool IsBad, Func<Random, TrafficScenario> Create);
