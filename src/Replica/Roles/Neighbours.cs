namespace Quicksilver.Replica;

/// <summary>What a replica knows of the nodes around it.</summary>
/// <param name="Upstreams">The gateways that it may pull from now, best first.</param>
/// <param name="IsDownstream">True for the gateway of a node that pulls from it.</param>
/// <param name="Region">The links to the other nodes of its region; null for an embedded replica, which keeps every value.</param>
internal sealed record Neighbours(Func<IReadOnlyList<string>> Upstreams, Func<string, bool> IsDownstream, IRegionLinks? Region);
