namespace Quicksilver.Replication;

/// <summary>What a linked source is among the sources of a replica: it decides how much its word counts.</summary>
/// <param name="IsNeighbour">It is a node of this region, and not a configured upstream.</param>
/// <param name="Upstreams">How many upstreams are configured.</param>
/// <param name="Witnesses">Other neighbours that the link would try now: neither downstreams nor distrusted.</param>
internal sealed record SourceStanding(bool IsNeighbour, int Upstreams, int Witnesses);
