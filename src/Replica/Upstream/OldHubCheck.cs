using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// After a restore, looks among the configured upstreams for the hub from before it, and fences all its members. The link would not: it
/// has no reason to leave an upstream that works. Owns its loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
internal sealed class OldHubCheck(RuntimeSettings settings, NodeStore store, RestoreProofs restores, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(15);

    private readonly BackgroundLoop _loop = new(LoopKind.OldHub, Period, time);
    private readonly GatewayDialer _dialer = new(settings.Link, time, NullLoggerFactory.Instance);

    // For each upstream, the nodes that need not be told of a history. A probe is cheap, and a connection is not.
    private readonly Dictionary<string, HashSet<(HistoryId History, NodeId Node, string Addresses)>> _settled =
        settings.Upstreams.Distinct().ToDictionary(gateway => gateway, _ => new HashSet<(HistoryId, NodeId, string)>());

    /// <summary>Null unless the upstreams of this node follow the hub's members.</summary>
    public Func<IReadOnlyList<string>>? LearnedUpstreams { get; init; }

    public void Start() => _loop.Start(store.Loops, stop => StepAsync(stop));

    /// <summary>A restore that this node has only heard of may be a mistake, and is not spread.</summary>
    private Task StepAsync(CancellationToken stop)
    {
        // Former members stay in this list, because a restored hub announces only its own.
        foreach (var gateway in LearnedUpstreams?.Invoke() ?? [])
        {
            _settled.TryAdd(gateway, []);
        }

        return store.Fence is { Newest: { IsRestored: true } newest, Unconfirmed: null }
            ? Task.WhenAll(_settled.Keys.Select(gateway => CheckAsync(gateway, newest, stop)))
            : Task.CompletedTask;
    }

    private async Task CheckAsync(string gateway, HistoryId newest, CancellationToken stop)
    {
        var found = await _dialer.FindAsync([gateway], stop).ConfigureAwait(false);
        if (found.Probe?.Hello is not { Role: NodeRole.Hub } hello)
        {
            // What answers there next may have other data under the same name.
            _settled[gateway].Clear();
            return;
        }

        var node = (newest, hello.Node, string.Join(' ', hello.Gateways));
        if (!_settled[gateway].Contains(node) && await TrySettleAsync(found, newest, stop).ConfigureAwait(false))
        {
            _settled[gateway].Add(node);
        }
    }

    /// <summary>True if the hub behind a gateway was not replaced, or all its members know that it was.</summary>
    private async Task<bool> TrySettleAsync(FoundGateway found, HistoryId newest, CancellationToken stop)
    {
        var connection = _dialer.Create(found);
        await using var closing = connection.ConfigureAwait(false);
        try
        {
            var session = await connection.OpenAsync(stop).ConfigureAwait(false);
            var status = await session.Grains.GetGrain<INodeGrain>(session.Hello.Node.Value).Status().AsTask()
                .WaitOrAbandonAsync(session, settings.Link.ResponseTimeout, time, stop).ConfigureAwait(false);
            if (status.Cluster != store.Fence.Cluster || !newest.Replaces(status.Position.History)
                || status.DismissedRestores?.Contains(newest) == true)
            {
                return !status.Cluster.IsNone;
            }

            var members = status.Members.Select(name => NodeId.Parse(name)).Union([status.Node]);
            var answers = await Task.WhenAll(members.Select(member => TellAsync(session, member, newest, stop))).ConfigureAwait(false);
            return Array.TrueForAll(answers, answer => answer.Status != OpenPullStatus.Refused);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A hub that comes back does so in steps. It is asked again after the period.
            return false;
        }
    }

    /// <summary>A request for a pull session names the newest history. The gateway passes it on to any member of its own hub.</summary>
    private Task<OpenPullAnswer> TellAsync(LinkSession session, NodeId member, HistoryId newest, CancellationToken stop)
    {
        var own = store.Progress;
        var request = new OpenPullRequest(settings.NodeId, settings.Region, settings.Gateway, store.Fence.Cluster, own.Position, own.Chain)
        {
            Newest = newest,
        };
        return new GrainLogSource(session with { Hello = session.Hello with { Node = member } }, restores).OpenAsync(request, stop).AsTask();
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
