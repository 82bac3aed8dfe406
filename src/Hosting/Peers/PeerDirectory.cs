using Quicksilver.Cluster;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Which other nodes belong to this hub or region, and where they are. For a hub that is its Raft membership; for a region the roster.
/// Safe for concurrent use.
/// </summary>
/// <param name="hub">Null in a region.</param>
internal sealed class PeerDirectory(NodeSettings settings, NodeStore store, NodeRoster roster, (IHubMembership Members, HubLocator Locator)? hub)
{
    /// <summary>The other nodes that should be running, by name.</summary>
    public IReadOnlyList<NodeId> Expected =>
    [
        .. (hub is var (members, _)
            ? members.Agreed.Members.Select(member => member.Node).Where(node => node != settings.NodeId)
            : Known.Select(entry => entry.Node))
        .OrderBy(node => node.Value, StringComparer.Ordinal),
    ];

    /// <summary>The other nodes of the region, running or not.</summary>
    public IEnumerable<KnownPeer> Neighbours => Known.Select(entry => new KnownPeer(entry.Node, entry.LocalGateway));

    private IEnumerable<RosterEntry> Known => roster.Entries.Where(entry => entry.IsExpected && entry.Region == settings.Region && entry.Node != settings.NodeId);

    /// <summary>The last known gateway of a peer, or null.</summary>
    public string? GatewayOf(NodeId node) => roster.Entries.FirstOrDefault(entry => entry.Node == node)?.LocalGateway;

    private HubMember? FindMember(NodeId node) =>
        hub?.Members.Locate(hub.Value.Members.Agreed.Members).FirstOrDefault(member => member.Node == node);

    /// <summary>The port of a gateway at the DNS name of a hub member; null for a peer without such a name.</summary>
    public string? AtHostOf(NodeId node, string gateway) =>
        FindMember(node)?.Host is { } host
            ? host + gateway[gateway.LastIndexOf(':')..]
            : null;

    /// <summary>
    /// Where a peer may be that is not at its last known gateway, or null. A hub member is asked. A node of a region may have an advertised
    /// name that has followed it: so pods find each other that have all moved while the hub is unreachable.
    /// </summary>
    public async Task<string?> LocateAsync(NodeId node, CancellationToken cancellation)
    {
        if (hub is not var (_, locator))
        {
            return Known.FirstOrDefault(entry => entry.Node == node)?.Gateway;
        }

        var member = FindMember(node);
        var card = member is null ? null : await locator.AskAsync(member, cancellation);

        // A member that waits for 'qs hub move' is at its configured address.
        if (card is null && member is not null
            && settings.HubMembers.FirstOrDefault(other => other.Node == node && other != member) is { } configured)
        {
            card = await locator.AskAsync(configured, cancellation) is { } moved && moved.Cluster == store.Progress.Cluster ? moved : null;
        }

        if (card is null)
        {
            return null;
        }

        locator.Hear(card);
        return card.Gateway;
    }
}
