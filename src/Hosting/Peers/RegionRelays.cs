using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Gives <see cref="RelayTopology"/> and <see cref="FirstCopyTurn"/> what the roster and the links tell of the other
/// nodes of this region. Safe for concurrent use.
/// </summary>
internal sealed class RegionRelays(
    NodeSettings settings, NodeStore store, PeerDirectory directory, IPeerLinks links, RosterExchange exchange, TimeProvider time) : IFirstCopy
{
    /// <summary>Between two questions to a neighbour while it has no data, or this node no upstream or an unconfirmed restore.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(250);

    /// <summary>Otherwise: its keyspaces can change, or it can stop.</summary>
    private static readonly TimeSpan Rarely = TimeSpan.FromSeconds(30);

    /// <summary>How long an answer may take, and how long the path in it counts.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>A new node has tried its upstreams within this time, even if it went to a neighbour first.</summary>
    private static readonly TimeSpan UpstreamPatience = TimeSpan.FromSeconds(20);

    private readonly long _startedAt = time.GetTimestamp();
    private readonly ConcurrentDictionary<NodeId, Heard> _heard = new();
    private readonly ConcurrentDictionary<NodeId, Task> _asking = new();
    private volatile string? _awaited;

    /// <summary>Counts for as long as the link over which it came.</summary>
    private sealed record Heard(NodeStatus Status, long At, CancellationToken Lost);

    /// <summary>The gateways that this node may pull from, best first.</summary>
    public IReadOnlyList<string> Sources => Choose().Sources;

    /// <inheritdoc/>
    public NodeId? Awaited => _awaited is { } name ? NodeId.Parse(name) : null;

    /// <summary>Completes when the questions that were asked so far have ended.</summary>
    public Task Idle => Task.WhenAll(_asking.Values);

    /// <summary>True if the node at a gateway pulls from this one.</summary>
    public bool IsDownstream(string gateway, LogSource log) =>
        directory.Neighbours.FirstOrDefault(other => other.Gateway == gateway) is { } neighbour
            ? log.HasChild(neighbour.Node) && !HasLeft(neighbour.Node)
            : log.IsPulledBy(gateway);

    /// <summary>True if a neighbour has just reported that it pulls from elsewhere. Its session here would hide that for seconds.</summary>
    private bool HasLeft(NodeId node) =>
        _heard.TryGetValue(node, out var heard) && heard.Status is { Path: [_, ..] path } && !path.Contains(settings.NodeId)
        && time.GetElapsedTime(heard.At) < Patience;

    private (IReadOnlyList<string> Sources, List<NodeId> Linked) Choose()
    {
        List<NodeId> linked = [];
        var isEmpty = store.Progress.Cluster.IsNone;

        // A node without data cannot check what it gets, so it waits for the status.
        var known = directory.Neighbours.Select(other => other with
        {
            CanServe = HeardOf(other.Node) is { } heard ? CanServe(heard.Status) : !isEmpty,
        });
        var owners = store.Shards.Recent.Table.Current.Nodes.ToHashSet();
        return (RelayTopology.Of(settings.NodeId, known, IsLinked, settings.CurrentUpstreams, settings.Relays, isEmpty, owners), linked);

        bool IsLinked(NodeId node)
        {
            // In this order: a link is up before its first attempt has ended.
            var isLinked = links.IsConnecting(node) || links.Current(node) is not null;
            if (isLinked)
            {
                linked.Add(node);
            }

            return isLinked;
        }
    }

    private Heard? HeardOf(NodeId node) => _heard.TryGetValue(node, out var heard) && !heard.Lost.IsCancellationRequested ? heard : null;

    /// <summary>A node with data does not give up its rings for a relay that lacks them.</summary>
    private bool CanServe(NodeStatus status) => (store.Progress.Cluster.IsNone || Covers(status, store.Progress.Subscription))
        && CanServe(status, settings.Keyspaces, store.Progress.Cluster is { IsNone: false } own ? own : exchange.UpstreamCluster);

    /// <param name="cluster">The one that this node belongs to, or is to join; none if that is not known.</param>
    internal static bool CanServe(NodeStatus status, Subscription wanted, ClusterUuid cluster) =>
        !status.Cluster.IsNone && (cluster.IsNone || status.Cluster == cluster) && Covers(status, wanted)
        && status.Condition is not (NodeCondition.Stopped or NodeCondition.Corrupted or NodeCondition.StorageFailed);

    /// <summary>True if a neighbour has the history of one of these upstreams, because it replicates from that one now.</summary>
    /// <param name="isUninformed">
    /// This node has no data, and no upstream has answered. The same setting is then enough, or a region that is cut off could not grow.
    /// </param>
    internal static bool SpeaksFor(IEnumerable<string> upstreams, NodeStatus status, bool isUninformed)
    {
        string[] theirs = isUninformed ? status.Upstreams
            : status.Condition == NodeCondition.Pulling && status.Steering?.Source is { } linked ? [linked]
            : [];
        return upstreams.Select(Canonical).Intersect(theirs.Select(Canonical)).Any();

        static string Canonical(string gateway) => GatewayAddress.Parse(gateway).ToString();
    }

    /// <summary>True if a neighbour may get a first copy that this node can use.</summary>
    /// <param name="status">Null if it has not answered yet.</param>
    internal static bool IsWorthWaitingFor(NodeStatus? status, Subscription wanted) =>
        status is null || (status.Cluster.IsNone && Covers(status, wanted));

    private static bool Covers(NodeStatus status, Subscription wanted) =>
        Subscription.TryCreate(status.AllKeyspaces ?? status.Keyspaces, out var held, out _) && held.Covers(wanted);

    /// <summary>Asks the linked neighbours that are due for their status. Does not wait for them. One caller at a time.</summary>
    public void Refresh(bool hasUpstream, CancellationToken stop)
    {
        var linked = Choose().Linked;
        foreach (var node in _asking.Where(asked => asked.Value.IsCompleted).Select(asked => asked.Key))
        {
            _asking.TryRemove(node, out _);
        }

        foreach (var node in _heard.Keys.Except(linked))
        {
            _heard.TryRemove(node, out _);
        }

        var isSettled = hasUpstream && store.Fence.Unconfirmed is null;
        foreach (var node in linked.Where(node => !_asking.ContainsKey(node)))
        {
            var isDue = HeardOf(node) is not { } heard
                || time.GetElapsedTime(heard.At) >= (isSettled && !heard.Status.Cluster.IsNone ? Rarely : Soon);
            if (isDue && links.Current(node) is { } peer)
            {
                _asking[node] = AskAsync(peer, stop);
            }
        }
    }

    private async Task AskAsync(Peer peer, CancellationToken stop)
    {
        try
        {
            var status = await peer.Service.Describe().WaitOrAbandonAsync(Patience, time, stop);
            var isUninformed = store.Progress.Cluster.IsNone && exchange.UpstreamCluster.IsNone
                && time.GetElapsedTime(_startedAt) > UpstreamPatience;
            if (SpeaksFor(settings.CurrentUpstreams, status, isUninformed))
            {
                store.Fence.Vouch(status.Position.History);
            }

            _heard[peer.Node] = new(status, time.GetTimestamp(), peer.Lost);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whether the neighbour runs is for the heartbeat of its link to say.
        }
    }

    /// <inheritdoc/>
    public async Task<bool> FindNeighbourAsync(LinkSession upstream, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(upstream.Lost, cancellation);
        await exchange.IntroduceAsync(upstream, ended.Token);
        var turn = new FirstCopyTurn(settings.NodeId, time.GetElapsedTime(0));
        try
        {
            while (!ended.IsCancellationRequested)
            {
                var linked = Choose().Linked.ConvertAll(node => (Node: node, HeardOf(node)?.Status));
                if (linked.Exists(other => other.Status is { } status && CanServe(status)))
                {
                    return true;
                }

                var useful = linked.Where(other => IsWorthWaitingFor(other.Status, settings.Keyspaces));
                List<(NodeId, long?)> empty = [.. useful.Select(other => (other.Node, other.Status?.Copy?.ReceivedBytes))];
                List<NodeId> paused = [.. useful.Where(other => other.Status?.Copy?.IsPaused == true).Select(other => other.Node)];
                _awaited = turn.Awaited(empty, time.GetElapsedTime(0), paused)?.Value;
                if (_awaited is null)
                {
                    break;
                }

                await Task.Delay(Soon, time, ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return false;
        }
        finally
        {
            _awaited = null;
        }
    }
}
