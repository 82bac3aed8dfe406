using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>What one node has received from one reader. A load balancer spreads a reader's reports, so other nodes may know more.</summary>
/// <param name="Principal">Empty without credentials.</param>
/// <param name="Keyspace">That it really reads.</param>
/// <param name="Revision">Of its last report.</param>
/// <param name="Problem">Of its last unhealthy report.</param>
/// <param name="Age">Of its last report.</param>
/// <param name="HealthyAge">Of its last healthy report; null if there was none.</param>
/// <param name="UnhealthyAges">Of the unhealthy reports since then: the first and the last two, the oldest first.</param>
/// <remarks>The id 9 is retired.</remarks>
[GenerateSerializer, Immutable, Alias("qs.ReaderRecord")]
internal sealed record ReaderRecord(
    [property: Id(0)] string Principal,
    [property: Id(1)] string Id,
    [property: Id(2)] string Name,
    [property: Id(3)] KeyspaceName Keyspace,
    [property: Id(4)] Revision Revision,
    [property: Id(5)] string Problem,
    [property: Id(6)] bool IsShutDown,
    [property: Id(7)] TimeSpan Age,
    [property: Id(8)] TimeSpan? HealthyAge,
    [property: Id(10)] TimeSpan[] UnhealthyAges)
{
    /// <summary>A reader that has not reported for this long, and has not shut down, is silent.</summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="ReaderReport.Application"/>
    [Id(11)]
    public string Application { get; init; } = "";

    /// <summary>Of the keys that it reads; null for all.</summary>
    [Id(12)]
    public string[]? Prefixes { get; init; }

    /// <summary>Hashes of what its last report found wrong, in ascending order; null if nothing was.</summary>
    [Id(13)]
    public int[]? Causes { get; init; }

    /// <summary>For each cause, how long before its last report it was first reported.</summary>
    [Id(14)]
    public TimeSpan[]? CauseDurations { get; init; }

    /// <summary>True if the reader has named the causes, and false if they stand for the text of its problem.</summary>
    [Id(15)]
    public bool NamesCauses { get; init; }

    /// <summary>Of its first report, if it was starting then.</summary>
    [Id(16)]
    public TimeSpan? StartAge { get; init; }

    [Id(17)]
    public bool IsStarting { get; init; }

    [Id(18)]
    public bool IsCrashed { get; init; }

    /// <summary>Of the report of <see cref="StartAge"/>.</summary>
    [Id(19)]
    public Revision StartRevision { get; init; }

    /// <inheritdoc cref="ReaderReport.Requests"/>
    [Id(20)]
    public RequestCount Requests { get; init; }

    /// <inheritdoc cref="ReaderReport.RecentRequests"/>
    [Id(21)]
    public RequestCount RecentRequests { get; init; }

    /// <inheritdoc cref="ReaderReport.Unused"/>
    [Id(22)]
    public UnusedKey[]? Unused { get; init; }

    /// <inheritdoc cref="ReaderReport.Reasons"/>
    [Id(23)]
    public ReaderReasons Reasons { get; init; }
}

[GenerateSerializer, Immutable, Alias("qs.LatestChange")]
internal sealed record LatestChange([property: Id(0)] KeyspaceName Keyspace, [property: Id(1)] Revision Revision)
{
    /// <summary>The time since the change. Null if the change log no longer has it, and from nodes of version 0.7.</summary>
    [Id(2)]
    public TimeSpan? Age { get; init; }
}

/// <param name="Changes">Of the keyspace and of each of its rings, if the node has them.</param>
[GenerateSerializer, Immutable, Alias("qs.ReadersAnswer")]
internal sealed record ReadersAnswer([property: Id(0)] ReaderRecord[] Readers, [property: Id(1)] LatestChange[] Changes);

/// <summary>The readers that report to one node (key: the node id).</summary>
[Alias("qs.IReaders")]
internal interface IReadersGrain : IGrainWithStringKey, IExternalContract
{
    /// <summary>The readers of a keyspace and of its rings.</summary>
    [Alias("Of"), AlwaysInterleave]
    ValueTask<ReadersAnswer> Of(KeyspaceName keyspace);

    /// <summary>The readers of all rings.</summary>
    [Alias("OfRings"), AlwaysInterleave]
    ValueTask<ReaderRecord[]> OfRings();

    /// <summary>The requests of the applications that read staged keyspaces.</summary>
    [Alias("Operations"), AlwaysInterleave]
    ValueTask<ApplicationOperations[]> Operations();
}
