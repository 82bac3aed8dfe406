using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>Asks the nodes for their status, as <c>qs status</c> does, over connections that stay open.</summary>
/// <param name="certificate">Path of the operator's own.</param>
internal sealed class ClusterObserver(Spec spec, string certificate, TimeProvider time) : IAsyncDisposable
{
    private const int GatewayPort = 30000;

    private readonly NodeReports _reports = new(ClusterWalk.MaxAtOnce, time);
    private AdminConnection? _connection;

    /// <summary>Of the last read: the ready hub members, then a node of each region. DNS would lag behind the pods.</summary>
    public IReadOnlyList<string> Gateways { get; private set; } = [];

    /// <summary>Those of <see cref="Gateways"/> that take changes of the hub's members.</summary>
    public IReadOnlyList<string> HubGateways { get; private set; } = [];

    public async Task<ClusterView> ReadAsync(IReadOnlyList<NodeSet> sets, CancellationToken cancellation)
    {
        // Without a usable authority, the operator has no certificate.
        if (!File.Exists(certificate))
        {
            return new();
        }

        HubGateways = [.. sets.Where(set => set.Spec.Role == SetRole.Hub).SelectMany(GatewaysOf)];
        var regions = sets.Where(set => set.Spec.Role != SetRole.Hub).SelectMany(set => GatewaysOf(set).Take(1));
        List<string> gateways = [.. HubGateways, .. regions, .. spec.Upstreams];
        if (!gateways.SequenceEqual(Gateways))
        {
            await DisposeAsync();
            Gateways = gateways;
            _connection = gateways.Count == 0 ? null : new(gateways, certificate, time, NullLoggerFactory.Instance);
        }

        try
        {
            return _connection is null ? new() : ViewOf(await _connection.WalkAsync(ClusterWalk.ConnectTimeout, _reports, cancellation));
        }
        catch (QuicksilverException)
        {
            // No node answers. The planners then take no step that needs an answer.
            return new();
        }
    }

    private static IEnumerable<string> GatewaysOf(NodeSet set) => set.Pods.Where(pod => pod is { IsReady: true, Address: not null })
        .Select(pod => new IPEndPoint(IPAddress.Parse(pod.Address!), GatewayPort).ToString());

    private static ClusterView ViewOf(ClusterWalk walk)
    {
        var leader = walk.Nodes.Where(node => node.RaftRole == RaftRole.Leader).MaxBy(node => node.Term.Value);
        var answering = walk.Nodes.Select(node => node.Node).ToHashSet();
        return new()
        {
            Leader = leader?.Node.Value,
            Members = leader?.Members,
            AwaitingRepair = [.. walk.ToInspection().Starting.Where(node => node.AwaitsRepair).Select(node => node.Node.Value)],
            Absent = [.. walk.Roster.Where(entry => entry.IsExpected && !answering.Contains(entry.Node)).Select(entry => entry.Node.Value)],
            Regions = walk.Nodes.GroupBy(node => node.Region.Value).ToDictionary(region => region.Key, ShardsOf),
        };
    }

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
