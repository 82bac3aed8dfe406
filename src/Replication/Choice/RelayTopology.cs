using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>Another node of the same region, which may be down.</summary>
/// <param name="CanServe">False if it has no usable data, or not all keyspaces of this node.</param>
internal sealed record KnownPeer(NodeId Node, string Gateway, bool CanServe = true);

/// <summary>
/// Which sources a node of a region has, best first. The first nodes of the region by name are its relays: they pull from other regions, and
/// the rest from them. Who is a relay follows from who runs, so that nobody has to agree on it; two nodes that see it differently for a moment
/// only pull twice.
/// </summary>
internal static class RelayTopology
{
    /// <summary>Neighbours that a relay knows to run, to pull from if it loses its upstreams.</summary>
    private const int Fallbacks = 2;

    /// <summary>Most links to nodes that run and cannot serve. In a new region that is all of them.</summary>
    private const int MaxUseless = 4;

    /// <param name="known">The other nodes of the region, in any order.</param>
    /// <param name="upstreams">Gateways outside the region, best first.</param>
    /// <param name="relays">How many nodes of the region pull from outside, at least 1.</param>
    /// <param name="isEmpty">True where the node has nothing yet: a neighbour has the state near at hand.</param>
    /// <param name="isLinked">
    /// Keeps a link to a node, and says whether it is up or in its first attempt. Only the first nodes are asked, so that the links of a
    /// region grow with its size, and not with the square of it.
    /// </param>
    /// <param name="owners">In a sharded region these come first as relays: their change logs are longer than those of edges.</param>
    public static IReadOnlyList<string> Of(
        NodeId self, IEnumerable<KnownPeer> known, Func<NodeId, bool> isLinked, IReadOnlyList<string> upstreams, int relays, bool isEmpty,
        IReadOnlyCollection<NodeId> owners)
    {
        var ranked = known.Where(other => other.Node != self).Append(new(self, ""))
            .OrderByDescending(other => owners.Contains(other.Node)).ThenBy(other => other.Node.Value, StringComparer.Ordinal).ToList();
        var place = ranked.FindIndex(other => other.Node == self);
        ranked.RemoveAt(place);

        List<string> gateways = [];
        var (wanted, useless, ahead, unasked) = (place < relays ? Fallbacks : relays + 1, 0, 0, 0);
        foreach (var (index, other) in ranked.Index())
        {
            var isAsked = gateways.Count < wanted && useless < MaxUseless;
            if (!isAsked || !isLinked(other.Node))
            {
                unasked += !isAsked && index < place ? 1 : 0;
            }
            else if (other.CanServe)
            {
                gateways.Add(other.Gateway);
                ahead += index < place ? 1 : 0;
            }
            else
            {
                useless++;
            }
        }

        IReadOnlyList<string> sources = isEmpty ? [.. gateways, .. upstreams] : [.. upstreams, .. gateways];
        if (ahead >= relays)
        {
            // The others share the relays among them. The next node succeeds a relay that fails, so it comes before the WAN.
            var (turn, near) = ((ahead + unasked) % relays, Math.Min(ahead, relays + 1));
            sources = [.. gateways[turn..relays], .. gateways[..turn], .. gateways[relays..near], .. upstreams, .. gateways[near..]];
        }

        // A sharded region must get in sync while it is cut off, because its nodes need each other's values: every node is a last resort.
        return owners.Count == 0 ? sources : [.. sources.Union(ranked.Select(other => other.Gateway))];
    }
}
