using Quicksilver.Core;

namespace Quicksilver.Model;

internal enum TroubleKind
{
    Unspecified = 0,

    /// <summary>They run, and were healthy before.</summary>
    Unhealthy = 1,

    /// <summary>They run, and have had this problem since their first report to the nodes, which may have restarted.</summary>
    NeverHealthy = 2,

    /// <summary>They were seen to start, and have not become healthy yet.</summary>
    Starting = 3,

    /// <summary>They run, were never healthy, and were seen with another problem before.</summary>
    Worsened = 4,

    /// <summary>They have ended after a report of a problem.</summary>
    Crashed = 5,

    /// <summary>They have stopped reporting. Their machine may be lost, or their process killed.</summary>
    Lost = 6,

    /// <summary>They have ended before they became healthy.</summary>
    FailedStart = 7,
}

/// <summary>The readers of an application that have the same problem.</summary>
/// <param name="Causes">Hashes of what is wrong, in ascending order.</param>
/// <param name="Instances">Those that run; or the different names of those that have ended within <see cref="Recent"/>.</param>
/// <param name="Ages">The time since the problem began, for each reader, the latest first. At most <see cref="MaxAges"/>.</param>
/// <param name="Example">The name and the problem of the latest.</param>
[GenerateSerializer, Immutable, Alias("qs.ReaderTrouble")]
internal sealed record ReaderTrouble(
    [property: Id(0)] TroubleKind Kind,
    [property: Id(1)] int[] Causes,
    [property: Id(2)] int Instances,
    [property: Id(3)] TimeSpan[] Ages,
    [property: Id(4)] string Example)
{
    public const int MaxAges = 100;

    /// <summary>The cause of readers that have named none.</summary>
    public const int Silence = 0;

    /// <summary>Two starts of a crash loop fit into it. Source: the longest back-off of Kubernetes is 5 minutes.</summary>
    public static readonly TimeSpan Recent = TimeSpan.FromMinutes(11);

    public bool HasEnded => Kind >= TroubleKind.Crashed;
}

/// <summary>The instances of one application that read the same keys of a ring, in one region. Ages count from its survey.</summary>
/// <param name="Name">Empty for all readers of a region whose nodes do not tell applications apart.</param>
/// <param name="Principal">Empty without credentials.</param>
/// <param name="Prefixes">Empty for all keys.</param>
/// <param name="Running">Those that have started, and still report.</param>
/// <param name="Witnesses">Those of them that would report a new problem.</param>
/// <param name="Revision">The lowest that a witness uses.</param>
/// <param name="QuietFor">The longest time for which the health of one that has not ended is unknown.</param>
/// <param name="StartAge">The time since the first load of the latest one that has started; null if no start was seen.</param>
[GenerateSerializer, Immutable, Alias("qs.ApplicationReaders")]
internal sealed record ApplicationReaders(
    [property: Id(0)] string Name,
    [property: Id(1)] string Principal,
    [property: Id(2)] string[] Prefixes,
    [property: Id(3)] int Running,
    [property: Id(4)] int Witnesses,
    [property: Id(5)] long Revision,
    [property: Id(6)] TimeSpan QuietFor,
    [property: Id(7)] TimeSpan? StartAge,
    [property: Id(8)] ReaderTrouble[] Troubles)
{
    /// <summary>That the instance of <see cref="StartAge"/> started with.</summary>
    [Id(9)]
    public long StartRevision { get; init; }

    /// <summary>The sum of what each instance has counted since its start, with those that have ended.</summary>
    [Id(10)]
    public RequestCount Requests { get; init; }

    /// <summary>Those of about the last hour.</summary>
    [Id(11)]
    public RequestCount RecentRequests { get; init; }

    /// <summary>The changed keys that no running instance has read, and those that any knows to be scheduled; or null.</summary>
    [Id(12)]
    public UnusedKey[]? Unused { get; init; }

    /// <summary>True if its instances are short runs, as those of a scheduled job are.</summary>
    [Id(13)]
    public bool IsJob { get; init; }

    /// <summary>The time since an instance last ended without a problem; null if none has.</summary>
    [Id(14)]
    public TimeSpan? CleanEndAge { get; init; }
}
