using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>The nodes that this node reaches for administration, with its own certificate. Safe for concurrent use.</summary>
/// <remarks>Invariant: it connects only to an address that a node has named, never to one that only a caller has named.</remarks>
internal sealed class AdminTargets(
    NodeSettings settings, INodeMonitor monitor, IGrainFactory grains, TimeProvider time)
    : IAsyncDisposable
{
    /// <summary>With more addresses, all are forgotten and learned again.</summary>
    private const int MaxKnown = 100_000;

    /// <summary>Replicas that are asked for the way to the hub.</summary>
    private const int MaxHops = 16;

    /// <summary>Short, so that the caller has the cause before its own time is over. The link keeps trying.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    /// <summary>How long a backup waits for the hub, if this node can supply its changes.</summary>
    private static readonly TimeSpan HubPatience = TimeSpan.FromSeconds(4);

    private readonly ConcurrentDictionary<string, bool> _known = new(StringComparer.OrdinalIgnoreCase);
    private readonly LinkCache _links = new(gateways => Open(gateways, settings, time), time);
    private readonly LinkSession _self = new(
        new GrainCalls(grains), new("", "", settings.NodeId, settings.Region, settings.Role, []), settings.GatewayText, default);

    public string OwnGateway => _self.Gateway;

    private static GatewayLink Open(string[] gateways, NodeSettings settings, TimeProvider time)
    {
        // Each link is an Orleans client, and a command can need one for each region.
        if (GC.GetGCMemoryInfo() is var memory && memory.HeapSizeBytes - memory.FragmentedBytes > memory.TotalAvailableMemoryBytes * 2 / 3)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"{settings.NodeId} lacks the memory for another link; name a larger node in --gateway");
        }

        // The link must not keep the request that has needed it first.
        using var apart = ExecutionContext.SuppressFlow();
        var link = new GatewayLink(
            new() { Gateways = gateways, Transport = settings.Transport, ResponseTimeout = ClusterWalk.AnswerTimeout }, time,
            NullLoggerFactory.Instance);
        link.Start();
        return link;
    }

    /// <summary>Throws <see cref="QuicksilverException"/> (Unavailable). The link stays open for a minute after the last call.</summary>
    /// <param name="gateway">Empty for this node.</param>
    public async Task<LinkSession> ConnectAsync(string gateway, CancellationToken cancellation)
    {
        if (gateway.Length == 0 || gateway == OwnGateway)
        {
            return _self;
        }

        return await IsKnownAsync(gateway).ConfigureAwait(false)
            ? await ConnectAsync([gateway], cancellation).ConfigureAwait(false)
            : throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"{Names.Shown(gateway)} is not a gateway that {settings.NodeId} knows");
    }

    private async Task<LinkSession> ConnectAsync(string[] gateways, CancellationToken cancellation)
    {
        await using var link = _links.Use(string.Join(',', gateways), gateways);
        try
        {
            return await link.ConnectAsync(Patience, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"{link.Trouble.TrimEnd('.')} (tried by {settings.NodeId})");
        }
    }

    /// <summary>The gateway of a target, which is found through the upstreams; empty for this node.</summary>
    public async Task<string> ChooseAsync(AdminTarget target, CancellationToken cancellation)
    {
        var status = monitor.Status;
        if (target == AdminTarget.Any || status.Role == NodeRole.Hub
            || (target == AdminTarget.AllData && status.Keyspaces is null && ShardCensus.PartOf(status.Shards) is null))
        {
            return "";
        }

        for (var began = time.GetTimestamp(); time.GetElapsedTime(began) < HubPatience;)
        {
            var attempt = time.GetTimestamp();
            try
            {
                return await FindHubAsync(status, cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException) when (target == AdminTarget.AllData && status.Keyspaces is null)
            {
                // Only a link that has used its time may still connect.
                if (time.GetElapsedTime(attempt) < Patience / 2)
                {
                    break;
                }
            }
        }

        // A node of a sharded region has all changes. After the loss of the hub, a backup needs them from there.
        return "";
    }

    private async Task<string> FindHubAsync(NodeStatus status, CancellationToken cancellation)
    {
        HashSet<string> asked = [];
        string[] next = [];
        while (asked.Count < MaxHops)
        {
            // The upstream in use comes first, because it is known to work.
            var source = status.Steering?.Source;
            next = [.. status.Upstreams.OrderBy(upstream => upstream != source).Concat(next).Except(asked)];
            if (next.Length == 0)
            {
                break;
            }

            var session = await ConnectAsync(next, cancellation).ConfigureAwait(false);
            if (session.Hello.Role == NodeRole.Hub)
            {
                _known[session.Gateway] = true;
                return session.Gateway;
            }

            asked.Add(session.Gateway);
            status = await session.Grains.GetGrain<INodeGrain>(session.Hello.Node.Value).Status().AsTask().WaitOrAbandonAsync(session)
                .ConfigureAwait(false);
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.Unavailable, $"the upstreams of {settings.NodeId} do not lead to the hub; name a hub node in --gateway");
    }

    /// <summary>Remembers the gateways that the result of a grain call names.</summary>
    public void Learn(object? result)
    {
        if (_known.Count > MaxKnown)
        {
            _known.Clear();
        }

        foreach (var gateway in GatewaysIn(result).Where(ReportCheck.IsGateway))
        {
            _known[gateway!] = true;
        }
    }

    private static IEnumerable<string?> GatewaysIn(object? result) => result switch
    {
        NodeStatus node => [node.Gateway, node.Restore?.Gateway, .. node.Upstreams, .. node.Children.Select(child => child.Gateway)],
        ClusterStatus status => status.Nodes.SelectMany(GatewaysIn),
        Overview overview => [.. overview.Hub?.Gateways ?? [], .. overview.Regions.SelectMany(region => region.Gateways)],
        RosterEntry[] roster => roster.SelectMany(entry => new[] { entry.Gateway, entry.LocalGateway }),
        _ => [],
    };

    /// <summary>The caller may have the address from another node, or from before a restart of this one.</summary>
    private async Task<bool> IsKnownAsync(string gateway)
    {
        if (!_known.ContainsKey(gateway))
        {
            Learn(monitor.Status);
            Learn(await grains.GetGrain<IRosterGrain>(0).List().ConfigureAwait(false));
        }

        if (!_known.ContainsKey(gateway))
        {
            Learn(await grains.GetGrain<IOverviewGrain>(0).Look().ConfigureAwait(false));
        }

        return _known.ContainsKey(gateway);
    }

    public ValueTask DisposeAsync() => _links.DisposeAsync();
}
