using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>What a replica knows of the nodes around it.</summary>
/// <param name="Upstreams">The gateways that it may pull from now, best first.</param>
/// <param name="IsDownstream">True for the gateway of a node that pulls from it.</param>
/// <param name="Region">The links to the other nodes of its region; null for an embedded replica, which keeps every value.</param>
internal sealed record Neighbours(Func<IReadOnlyList<string>> Upstreams, Func<string, bool> IsDownstream, IRegionLinks? Region)
{
    /// <summary>Null for an embedded replica.</summary>
    public IFirstCopy? FirstCopy { get; init; }

    /// <summary>Null unless the upstreams of this node follow the hub's members.</summary>
    public Func<IReadOnlyList<string>>? LearnedUpstreams { get; init; }
}

/// <summary>Keeps a node without data from copying over the WAN what its region has, or is receiving.</summary>
internal interface IFirstCopy
{
    /// <summary>The neighbour that <see cref="FindNeighbourAsync"/> waits for, or null.</summary>
    NodeId? Awaited { get; }

    /// <summary>True once a neighbour has data; false if this node is to copy from the upstream, or the session is lost. One caller at a time.</summary>
    Task<bool> FindNeighbourAsync(LinkSession upstream, CancellationToken cancellation);
}
