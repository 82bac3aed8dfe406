using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>Asks the hub and this release's nodes for their status, over connections that stay open.</summary>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class ClusterObserver(Spec spec, string certificate, TimeProvider time) : IAsyncDisposable
{
    private List<SetSpec> _own = [];
    private AdminConnection? _connection;

    /// <summary>Of the last read: the ready hub members, then a node of each region. DNS would lag behind the pods.</summary>
    public IReadOnlyList<string> Gateways { get; private set; } = [];

    /// <summary>Those of <see cref="Gateways"/> that take changes of the hub's members.</summary>
    public IReadOnlyList<string> HubGateways { get; private set; } = [];

    /// <param name="formerSets">StatefulSets of regions that the values no longer have.</param>
    public async Task<ClusterView> ReadAsync(IReadOnlyList<NodeSet> sets, IEnumerable<string> formerSets, CancellationToken cancellation)
    {
        // Without a usable authority, the operator has no certificate.
        if (!File.Exists(certificate))
        {
            return new();
        }

        _own = [.. spec.Sets, .. formerSets.Select(SetSpec.Former)];
        var hub = sets.FirstOrDefault(set => set.Spec.Role == SetRole.Hub);
        var silent = hub is { Spec.IsSpread: true } ? await SpreadObserver.ReadAsync(hub.Spec, certificate, time, cancellation) : [];
        HubGateways = hub is null ? [] : [.. GatewaysOf(hub), .. ForeignGateways(hub.Spec, silent)];
        var regions = sets.Where(set => set.Spec.Role != SetRole.Hub).SelectMany(set => GatewaysOf(set).Take(1));
        List<string> gateways = [.. HubGateways, .. regions, .. spec.Upstreams];
        if (!gateways.SequenceEqual(Gateways))
        {
            await DisposeAsync();
            Gateways = gateways;
            _connection = gateways.Count == 0 ? null : new(gateways, certificate, time, NullLoggerFactory.Instance) { Only = IsOwn };
        }

        var walk = await TryWalkAsync(cancellation);
        return (walk is null ? new() : ViewOf(walk, hub?.Spec)) with
        {
            Silent = silent,
            Problems = ReleaseDiagnosis.Of(sets, walk?.Nodes ?? [], walk?.ToInspection().Starting ?? []),
        };
    }

    /// <summary>As <c>qs status</c>, with the regions of other releases. It begins at the gateways of the last read.</summary>
    public Task<Inspection> InspectAllAsync(CancellationToken cancellation) =>
        new ClusterInspector(HubGateways, time, NullLoggerFactory.Instance) { Certificate = certificate }.StatusAsync(cancellation);

    private bool IsOwn(NodeId node) => _own.Exists(set => set.OrdinalOf(node.Value) is not null);

    private async Task<ClusterWalk?> TryWalkAsync(CancellationToken cancellation)
    {
        try
        {
            return _connection is null ? null : await _connection.WalkAsync(ClusterWalk.ConnectTimeout, null, cancellation);
        }
        catch (QuicksilverException)
        {
            // No node answers. The planners then take no step that needs an answer.
            return null;
        }
    }

    private static IEnumerable<string> GatewaysOf(NodeSet set) =>
        set.Pods.Where(pod => pod is { IsReady: true, Address: not null }).Select(pod => GatewayAt(pod.Address!));

    private static IEnumerable<string> ForeignGateways(SetSpec hub, Dictionary<string, Silence> silent) =>
        from member in hub.Spread where hub.OrdinalOf(member.Key) is null && !silent.ContainsKey(member.Key) select GatewayAt(member.Value);

    private static string GatewayAt(string address) => new IPEndPoint(IPAddress.Parse(address), NodePorts.Gateway).ToString();

    private static ClusterView ViewOf(ClusterWalk walk, SetSpec? hub)
    {
        // Terms of two histories cannot be compared. A hub that has replaced this release's is not this operator's to change.
        var hubNodes = walk.Nodes.Where(node => node.Role == NodeRole.Hub).Except(Diagnosis.Replaced(walk.Nodes)).ToList();
        var leader = hubNodes.Where(node => node.RaftRole == RaftRole.Leader && hub?.AllMembers.Intersect(node.Members).Any() != false)
            .MaxBy(node => node.Term.Value);
        var answering = walk.Nodes.Select(node => node.Node).ToHashSet();
        var absent = walk.Roster.Where(entry => entry.IsExpected && !answering.Contains(entry.Node)).Select(entry => entry.Node.Value);

        // After a restore, a node can be expected although no roster has it.
        var unseen = walk.ToInspection().Unseen.Where(name => NodeId.TryParse(name, out _) && hub?.OrdinalOf(name) is null);
        return new()
        {
            Leader = leader?.Node.Value,
            Members = leader?.Members,
            HubNodes = hubNodes.DistinctBy(node => node.Node).ToDictionary(node => node.Node.Value, MemberOf),
            UpgradeObstacle = RollingUpgrade.FindObstacle(walk.Nodes),
            AwaitingRepair = [.. walk.ToInspection().Starting.Where(node => node.AwaitsRepair).Select(node => node.Node.Value)],
            Absent = [.. absent.Union(unseen)],
            ClustersOfRegions = RestoreRules.ClustersOfRegions(walk.Nodes),
            NewestNodes = RestoreRules.NewestNodes(walk.Nodes),
            Regions = walk.Nodes.GroupBy(node => node.Region.Value).ToDictionary(region => region.Key, ShardsOf),
        };
    }

    private static MemberView MemberOf(NodeStatus node) =>
        new(node is { NotReady: null, RaftRole: RaftRole.Leader or RaftRole.Follower }, node.Uptime, node.ConfiguredMembers);

    private static ShardView ShardsOf(IEnumerable<NodeStatus> region)
    {
        if (ShardCensus.Of(region) is not { Newest: var table } census)
        {
            return ShardView.Unsharded;
        }

        static List<string> Names(NodeId[]? nodes) => [.. (nodes ?? []).Select(node => node.Value)];
        var hasAllCopies = table.IsCacheOnly || census.Copies.All(count => count >= table.Copies);
        return new(Names(table.Owners), table.IsMoving ? Names(table.NextOwners) : null, hasAllCopies);
    }

    public ValueTask DisposeAsync() => _connection?.DisposeAsync() ?? default;
}
