using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Sends this node's roster over the links that it has anyway, to its upstream and its peers, and merges their answers. So entries travel up to all hub members,
/// and retirements come back down. One caller at a time.
/// </summary>
internal sealed class RosterExchange(NodeRoster roster, NodeStore store, TimeProvider time)
{
    /// <summary>Without a change here, to learn of changes there.</summary>
    private static readonly TimeSpan IdlePeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Questions to an upstream that has no data yet.</summary>
    private const int MaxIntroductions = 10;

    /// <summary>By the grains of a connection, so that a new connection starts again.</summary>
    private readonly ConditionalWeakTable<IGrainFactory, Sent> _sent = [];

    private readonly List<Task> _running = [];
    private volatile StrongBox<ClusterUuid> _upstreamCluster = new();

    /// <param name="Call">True if it was answered.</param>
    private sealed record Sent(IReadOnlyList<RosterEntry> Entries, long At, Task<bool> Call);

    /// <summary>Completes when the calls that were started so far have ended.</summary>
    public Task Idle => Task.WhenAll(_running);

    /// <summary>What the upstream said in <see cref="IntroduceAsync"/>; none before that.</summary>
    public ClusterUuid UpstreamCluster => _upstreamCluster.Value;

    /// <summary>Starts an exchange over a connection if one is due. Does not wait for it: a silent partner must not hold up the others.</summary>
    public void Offer(IGrainFactory partner, CancellationToken stop)
    {
        var entries = roster.Entries;
        if (store.Progress.Cluster.IsNone || (_sent.TryGetValue(partner, out var last) && !IsDue(last, entries)))
        {
            return;
        }

        var call = ExchangeAsync(partner, store.Progress.Cluster, entries, stop);
        _sent.AddOrUpdate(partner, new(entries, time.GetTimestamp(), call));
        _running.RemoveAll(running => running.IsCompleted);
        _running.Add(call);
    }

    /// <summary>
    /// For a node without data: enters it in the roster of its upstream, and learns of its region. Of two nodes that do so at one upstream,
    /// the later one learns of the earlier one. Does not throw, and may be called beside <see cref="Offer"/>.
    /// </summary>
    public async Task IntroduceAsync(LinkSession upstream, CancellationToken stop)
    {
        try
        {
            for (var attempt = 0; attempt < MaxIntroductions; attempt++)
            {
                var context = await upstream.Node.PingAsync().AsTask().WaitOrAbandonAsync(CallTimeout, time, stop);
                if (context.Cluster is { IsNone: false } cluster)
                {
                    store.Fence.Vouch(context.Position.History);
                    _upstreamCluster = new(cluster);
                    await ExchangeAsync(upstream.Grains, cluster, roster.Entries, stop);
                    return;
                }

                // A new hub opens its gateways just before it has a cluster id.
                await Task.Delay(RetryPeriod / MaxIntroductions, time, stop);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The node then copies by itself.
        }
    }

    private bool IsDue(Sent last, IReadOnlyList<RosterEntry> entries) =>
        last.Call.IsCompletedSuccessfully
        && (last.Call.GetAwaiter().GetResult() ? last.Entries != entries || time.GetElapsedTime(last.At) > IdlePeriod : time.GetElapsedTime(last.At) > RetryPeriod);

    private async Task<bool> ExchangeAsync(
        IGrainFactory partner, ClusterUuid cluster, IReadOnlyList<RosterEntry> entries, CancellationToken stop)
    {
        try
        {
            roster.Merge(cluster, await partner.GetGrain<IRosterGrain>(0).Exchange(cluster, [.. entries]).WaitOrAbandonAsync(CallTimeout, time, stop));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The link reports what is wrong with it, and the store a disk that is full.
            return false;
        }
    }
}
