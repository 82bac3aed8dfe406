using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>How well a node, a region or the hub is. The greater the worse, so the maximum of several speaks for all. On the wire: explicit numbers, append-only.</summary>
internal enum HealthLevel : byte
{
    Unspecified = 0,

    Ok = 1,

    /// <summary>It serves, and somebody should look at it.</summary>
    Attention = 2,

    /// <summary>Nothing has been heard of it for longer than it may be silent.</summary>
    Silent = 3,

    /// <summary>It does not do what it is there for.</summary>
    Failed = 4,
}

/// <summary>Something that an operator should know.</summary>
/// <param name="Text">One or two sentences, the first of which says what is wrong.</param>
/// <param name="Command">The command that helps, as it is typed; null where there is none.</param>
/// <param name="Help">Page of the manual and its heading, as <c>troubleshooting.md#quicksilverlaghigh</c>; null where there is none.</param>
[GenerateSerializer, Immutable, Alias("qs.Problem")]
internal sealed record Problem(
    [property: Id(0)] HealthLevel Level,
    [property: Id(1)] string Text,
    [property: Id(2)] string? Command,
    [property: Id(3)] RegionName? Region,
    [property: Id(4)] NodeId? Node,
    [property: Id(5)] string? Help)
{
    /// <summary>True for a node that still serves, but that writes do not reach or pass, although nobody has paused it.</summary>
    [Id(6)]
    internal bool StopsWrites { get; init; }

    [Id(7)]
    internal ProblemKind Kind { get; init; }

    /// <summary>The keyspace, caller or joining node that the problem is about. Null for the other kinds.</summary>
    [Id(8)]
    internal string? Subject { get; init; }

    /// <summary>The level for exit codes and colours. From <see cref="HealthLevel.Silent"/> on, the cluster is degraded.</summary>
    internal HealthLevel Severity => StopsWrites ? HealthLevel.Failed : Level;
}

/// <summary>The hub in short.</summary>
/// <param name="Leader">Null where there is none.</param>
/// <param name="Members">Names of the voting members.</param>
/// <param name="Missing">Those of them that do not answer.</param>
/// <param name="Region">Name of the hub's own region.</param>
/// <param name="Problems">The most urgent first.</param>
[GenerateSerializer, Immutable, Alias("qs.HubOverview")]
internal sealed record HubOverview(
    [property: Id(0)] HealthLevel Level,
    [property: Id(1)] Revision Revision,
    [property: Id(2)] double WritesPerSecond,
    [property: Id(3)] NodeId? Leader,
    [property: Id(4)] Term Term,
    [property: Id(5)] int QueuedCommands,
    [property: Id(6)] string[] Members,
    [property: Id(7)] string[] Missing,
    [property: Id(8)] string[] Gateways,
    [property: Id(9)] RegionName Region,
    [property: Id(10)] Problem[] Problems)
{
    /// <summary>What the readers of rings report there; null if that is not known.</summary>
    [Id(11)]
    internal ReaderSummary? Readers { get; init; }
}

/// <summary>The summary of a region.</summary>
/// <param name="State">What it does, in a few words: <c>in sync</c>, <c>14 s behind</c>, <c>disconnected</c>.</param>
/// <param name="Upstream">Region that it reports to, which is the one that it pulls from; the hub's name where it is the hub. Null where it has not reported since it started.</param>
/// <param name="Revision">The lowest of its nodes.</param>
/// <param name="LagRevisions">Of the node that is furthest behind; null where that is not known.</param>
/// <param name="Gateways">Of some of its nodes, those first that are well.</param>
/// <param name="Problems">The most urgent of its nodes, the worst first.</param>
/// <param name="Age">How old these figures are.</param>
[GenerateSerializer, Immutable, Alias("qs.RegionOverview")]
internal sealed record RegionOverview(
    [property: Id(0)] RegionName Region,
    [property: Id(1)] HealthLevel Level,
    [property: Id(2)] string State,
    [property: Id(3)] RegionName? Upstream,
    [property: Id(4)] int Nodes,
    [property: Id(5)] int SilentNodes,
    [property: Id(6)] Revision Revision,
    [property: Id(7)] long? LagRevisions,
    [property: Id(8)] TimeSpan? Lag,
    [property: Id(9)] double ReadsPerSecond,
    [property: Id(10)] string[] Gateways,
    [property: Id(11)] Problem[] Problems,
    [property: Id(12)] TimeSpan Age)
{
    /// <summary>The <see cref="State"/> of a region that does not lag. Programs of all versions compare with it.</summary>
    internal const string InSync = "in sync";

    /// <summary>Each of its nodes that answers, for whoever asked for them (<see cref="IOverviewGrain.LookAtNodes"/>); else null.</summary>
    [Id(13)]
    public NodeStatus[]? Details { get; init; }

    /// <summary>Names of its nodes that do not answer, where there are <see cref="Details"/>.</summary>
    [Id(14)]
    public string[]? Silent { get; init; }

    /// <summary>What the readers of rings report there; null if that is not known.</summary>
    [Id(15)]
    internal ReaderSummary? Readers { get; init; }
}

/// <summary>What a hub or region knows of itself and of all regions below it; at the hub that is everything.</summary>
/// <param name="Hub">Null in a region that has not heard from the hub since it started.</param>
/// <param name="HubAge">How old the figures of the hub are.</param>
/// <param name="Regions">The worst first.</param>
/// <param name="Problems">The most urgent of the hub and of all regions, the worst first.</param>
[GenerateSerializer, Immutable, Alias("qs.Overview")]
internal sealed record Overview(
    [property: Id(0)] AnswerContext Context,
    [property: Id(1)] HubOverview? Hub,
    [property: Id(2)] TimeSpan HubAge,
    [property: Id(3)] RegionOverview[] Regions,
    [property: Id(4)] Problem[] Problems);

/// <summary>What a region tells the cluster that it pulls from.</summary>
/// <param name="From">The node whose link it comes over.</param>
/// <param name="To">The node at the other end of that link.</param>
/// <param name="Cluster">Whose data the region has; none while it has none.</param>
/// <param name="Regions">Its own first, then those below it.</param>
/// <remarks>ID 3 is retired.</remarks>
[GenerateSerializer, Immutable, Alias("qs.RegionReport")]
internal sealed record RegionReport(
    [property: Id(0)] NodeId From,
    [property: Id(1)] NodeId To,
    [property: Id(2)] ClusterUuid Cluster,
    [property: Id(4)] RegionOverview[] Regions);

/// <summary>Answer to a report.</summary>
/// <param name="Next">When the next one is wanted: soon while somebody looks.</param>
/// <param name="Hub">The hub as the one above knows it, for regions to show when it is gone.</param>
/// <param name="Region">Who answers.</param>
[GenerateSerializer, Immutable, Alias("qs.ReportAnswer")]
internal sealed record ReportAnswer(
    [property: Id(0)] TimeSpan Next,
    [property: Id(1)] HubOverview? Hub,
    [property: Id(2)] TimeSpan HubAge,
    [property: Id(3)] RegionName Region)
{
    /// <summary>Whether reports should have <see cref="RegionOverview.Details"/>.</summary>
    [Id(4)]
    public bool WantsNodes { get; init; }
}

/// <summary>
/// Collects the status of the nodes of its hub or region and the reports of the regions below, and reports both to its upstream
/// (key: 0). So one request to the hub returns the state of all regions.
/// </summary>
[Alias("qs.IOverview")]
internal interface IOverviewGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>Grain type, by which a cluster says whether its nodes have it.</summary>
    const string Type = "qs.overview";

    /// <summary>What is known now. While it is asked again and again, all below report more often.</summary>
    [Alias("Look"), AlwaysInterleave]
    ValueTask<Overview> Look();

    /// <summary>
    /// As <see cref="Look"/>, with each node of the regions. They are reported only while somebody asks for them, so the first answers have those of some
    /// regions or none: ask again.
    /// </summary>
    /// <param name="except">Regions whose nodes the caller has already.</param>
    [Alias("LookAtNodes"), AlwaysInterleave]
    ValueTask<Overview> LookAtNodes(RegionName[] except);

    /// <summary>Takes the report of a region below. One that is not from a node of that region is left out.</summary>
    [Alias("Report"), AlwaysInterleave]
    ValueTask<ReportAnswer> Report(RegionReport report);

    /// <summary>As the answer to a report, without one: whether somebody looks by now. Cheap.</summary>
    [Alias("Wanted"), AlwaysInterleave]
    ValueTask<ReportAnswer> Wanted();
}
