using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Which other nodes belong to this hub or region, and where they are. For a hub that is its Raft membership; for a region the roster and the membership table.
/// Safe for concurrent use.
/// </summary>
/// <param name="table">Null without a membership store.</param>
/// <param name="hub">Null in a region.</param>
internal sealed class PeerDirectory(NodeSettings settings, NodeStore store, NodeRoster roster, NodeRegistration? table, (IHubMembership Members, HubLocator Locator)? hub)
{
    private readonly uint _upstreams = RowLabel.HashOf(settings.Upstreams);

    /// <summary>The other nodes that should be running, by name.</summary>
    public IReadOnlyList<NodeId> Expected =>
    [
        .. (hub is var (members, _)
            ? members.Agreed.Members.Select(member => member.Node).Where(node => node != settings.NodeId)
            : Known.Select(entry => entry.Node).Union(Listed.Where(node => node.Label is not null).Select(node => node.Node)))
        .OrderBy(node => node.Value, StringComparer.Ordinal),
    ];

    /// <summary>
    /// The nodes of the region that this one may replicate from. None without a membership store, which alone says who runs; until the store has answered once,
    /// all that were there before.
    /// </summary>
    public IReadOnlyList<RegionPeer> Neighbours =>
        table is null ? []
        : table.View is null ? [.. Known.Select(entry => new RegionPeer(entry.Node, entry.LocalGateway))]
        : [.. Listed.DistinctBy(node => node.Node).Select(node => new RegionPeer(node.Node, node.Gateway))];

    /// <summary>
    /// The gateways that a replica may pull from, best first. A sharded region must get level while it is cut off, because its nodes need each other's values.
    /// So there every known node is a last resort, also without a membership store.
    /// </summary>
    public IReadOnlyList<string> Sources
    {
        get
        {
            var (owners, neighbours) = (store.Shards.Recent.Table.Current.Nodes.ToHashSet(), Neighbours);
            var sources = RelayTopology.Of(settings.NodeId, neighbours, settings.Upstreams, settings.Relays, store.Progress.Cluster.IsNone, owners);
            return owners.Count == 0 ? sources : [.. sources.Union(Known.ExceptBy(neighbours.Select(other => other.Node), entry => entry.Node).Select(entry => entry.LocalGateway))];
        }
    }

    private IEnumerable<RosterEntry> Known => roster.Entries.Where(entry => entry.IsExpected && entry.Region == settings.Region && entry.Node != settings.NodeId);

    /// <summary>The running nodes of the table, without those of other clusters that share it.</summary>
    private IEnumerable<TableNode> Listed => table?.View?.Running.Where(node => node.Node != settings.NodeId && IsOfThisCluster(node.Label)) ?? [];

    private bool IsOfThisCluster(RowLabel? label) =>
        label is null || (store.Progress.Cluster is { IsNone: false } own && !label.Cluster.IsNone ? label.Cluster == own : label.Upstreams == _upstreams);

    /// <summary>True if the table says that a node runs version 0.1.</summary>
    public bool IsOlder(NodeId node) => table?.IsOlder(node) == true;

    /// <summary>The last known gateway of a peer, or null.</summary>
    public string? GatewayOf(NodeId node)
    {
        // Members from before a restore have the same names as the present ones, so the rows of a hub say nothing.
        var listed = hub is null ? Listed.FirstOrDefault(row => row.Node == node && row.Label is not null) : null;
        var known = roster.Entries.FirstOrDefault(entry => entry.Node == node)?.LocalGateway;

        // While the store is away, only the roster learns of a new address.
        return table?.AwayFor is null ? listed?.Gateway ?? known : known ?? listed?.Gateway;
    }

    /// <summary>Asks a hub member where its gateway is now. Null if it does not answer or has other data, and in a region.</summary>
    public async Task<string?> LocateAsync(NodeId node, CancellationToken cancellation)
    {
        if (hub is not var (members, locator) || members.Agreed.Members.FirstOrDefault(member => member.Node == node) is not { } member
            || await locator.AskAsync(member, cancellation) is not { } card)
        {
            return null;
        }

        locator.Hear(card);
        return card.Gateway;
    }
}
