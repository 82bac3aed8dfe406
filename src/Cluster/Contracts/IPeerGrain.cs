using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A node introduces itself to another node of its hub or region.</summary>
/// <param name="To">The node that the caller means to reach.</param>
/// <param name="Cluster">Of the caller's data; none if it has no data yet.</param>
/// <param name="History">Of the caller's data.</param>
/// <remarks>ID 4 is retired.</remarks>
[GenerateSerializer, Immutable, Alias("qs.PeerRequest")]
internal sealed record PeerRequest(
    [property: Id(0)] NodeId From,
    [property: Id(1)] NodeId To,
    [property: Id(2)] ClusterUuid Cluster,
    [property: Id(3)] HistoryId History);

/// <param name="Cluster">Of the data of the node that answers.</param>
/// <param name="History">Of the data of the node that answers.</param>
/// <param name="Problem">Why the caller is not accepted as a peer; null if it is.</param>
[GenerateSerializer, Immutable, Alias("qs.PeerAnswer")]
internal sealed record PeerAnswer(
    [property: Id(0)] ClusterUuid Cluster,
    [property: Id(1)] HistoryId History,
    [property: Id(2)] string? Problem);

/// <summary>The first call on a link between two nodes of one hub or region (key: 0). Holds no state.</summary>
[Alias("qs.IPeer")]
internal interface IPeerGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>If the caller is accepted, it may call the node service over this connection, which applications may not.</summary>
    [Alias("Open"), AlwaysInterleave]
    ValueTask<PeerAnswer> Open(PeerRequest request);
}
