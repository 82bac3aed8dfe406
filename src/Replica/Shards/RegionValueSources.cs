using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>The links to the other nodes of a region.</summary>
internal interface IRegionLinks
{
    /// <summary>Opens the link to a node, or keeps it open. Does not wait.</summary>
    void Keep(NodeId node);

    /// <summary>The grains of a node, and a token that is cancelled when the link is lost; null if an attempt to connect fails.</summary>
    ValueTask<(IGrainFactory Grains, CancellationToken Lost)?> ConnectAsync(NodeId node);
}

/// <summary>Asks owners over the links of the region, and the upstream over the link of replication.</summary>
/// <param name="patience">As <see cref="Replica.RuntimeSettings.Patience"/>.</param>
internal sealed class RegionValueSources(IRegionLinks links, IHubReader upstream, Action onBehind, TimeSpan? patience, TimeProvider time) : IValueSources
{
    // Together with the wait for a revision they fit into the time that a caller waits for an answer.
    private static readonly TimeSpan OwnerLimit = TimeSpan.FromSeconds(1), UpstreamLimit = TimeSpan.FromSeconds(2);

    /// <summary>How long a read waits for the link to an owner that was down: long enough to connect to one that is back.</summary>
    private static readonly TimeSpan ReconnectLimit = TimeSpan.FromMilliseconds(250);

    /// <summary>For this long after a failed wait, reads do not wait for that link at all. They still make it reconnect.</summary>
    private static readonly TimeSpan SkipFor = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<NodeId, long> _downAt = new();

    public async ValueTask<FetchAnswer?> AskOwnerAsync(ShardCopy copy, FetchRequest request)
    {
        try
        {
            if (await ConnectAsync(copy.Node).ConfigureAwait(false) is not var (grains, lost))
            {
                return null;
            }

            var call = grains.GetGrain<IShardStoreGrain>(copy.ToString()).Fetch(request).AsTask();
            await ((Task)call).WaitAsync(patience ?? OwnerLimit, time, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.IsCompletedSuccessfully)
            {
                return await call.ConfigureAwait(false);
            }

            _ = call.ContinueWith(static late => late.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A link that has just closed. The next source is asked.
            return null;
        }
    }

    private async ValueTask<(IGrainFactory Grains, CancellationToken Lost)?> ConnectAsync(NodeId owner)
    {
        var connecting = links.ConnectAsync(owner).AsTask();
        if (!connecting.IsCompleted && _downAt.TryGetValue(owner, out var downAt))
        {
            if (time.GetElapsedTime(downAt) < SkipFor)
            {
                return null;
            }

            await ((Task)connecting).WaitAsync(ReconnectLimit, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else
        {
            await connecting.ConfigureAwait(false);
        }

        if (connecting.IsCompleted && await connecting.ConfigureAwait(false) is { } link)
        {
            _downAt.TryRemove(owner, out _);
            return link;
        }

        _downAt[owner] = time.GetTimestamp();
        return null;
    }

    public async ValueTask<GetManyAnswer?> AskUpstreamAsync(KeyspaceId keyspace, GetManyRequest request)
    {
        using var limit = new CancellationTokenSource(patience ?? UpstreamLimit, time);
        return await upstream.ForwardAsync((grains, stop) => grains.GetGrain<IShardGrain>(new ShardId(keyspace, 0).ToGrainKey()).GetMany(request, stop), limit.Token)
            .ConfigureAwait(false);
    }

    public void KeepLinks(IEnumerable<NodeId> owners)
    {
        foreach (var owner in owners)
        {
            links.Keep(owner);
        }
    }

    public void OnBehind() => onBehind();
}
