using Microsoft.Extensions.Logging;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Gives a replica the removals of access that replication does not bring in time, whatever the reason. It waits at the
/// upstream for a change of the access rows, and copies them if the store does not get them by itself. A healthy node has one
/// idle call open, and copies nothing.
/// </summary>
/// <param name="upstream">The session, or null while the link is down.</param>
internal sealed class AccessFollower(
    NodeStore store, Func<LinkSession?> upstream, TimeProvider time, ILogger<AccessFollower> logger) : IAsyncDisposable
{
    /// <summary>Between two calls. Also the time that replication gets to bring a change first.</summary>
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(250);

    /// <summary>After a step that has failed.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly BackgroundLoop _loop = new(LoopKind.Access, RetryPause, time, logger);
    private readonly AccessCopyFile _file = store.Access.Upstream;

    // What the upstream said last and was dealt with. Not the node's own version: an upstream that lags would never wait for that.
    private AccessVersion _seen;

    /// <summary>True once an upstream with data has been asked, so that the store or the copy has its access rights.</summary>
    public bool HasAsked { get; private set; }

    public void Start() => _loop.Start(store.Loops, TimeSpan.Zero, StepAsync);

    private async ValueTask<TimeSpan> StepAsync(CancellationToken stop)
    {
        var session = upstream();
        try
        {
            if (session is not null)
            {
                using var bound = new CallCancellation(session.Lost, stop);
                await FollowAsync(session.Grains.GetGrain<IAccessGrain>(0), bound.Token).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (session!.Lost.IsCancellationRequested || IsOfLink(e))
        {
            // The call is repeated, and the heartbeat finds out whether the link is lost.
        }
        finally
        {
            Persist();
        }

        return Pace;
    }

    private static bool IsOfLink(Exception e) =>
        e is TimeoutException or OperationCanceledException or OrleansException or QuicksilverException { IsTransient: true };

    /// <summary>False for the rows of a neighbour that follows a restore which no upstream has confirmed.</summary>
    public Func<AccessVersion, bool> Believes { get; init; } = static _ => true;

    /// <summary>Waits for one answer of the upstream, and puts its rows in force if they are news.</summary>
    internal async Task FollowAsync(IAccessGrain source, CancellationToken cancellation)
    {
        var version = await AnswerAsync(source.Wait(_seen), cancellation).ConfigureAwait(false);
        if (!Believes(version))
        {
            // It is offered again at the next call, when an upstream may have confirmed it.
            return;
        }

        if (IsNews(version))
        {
            await Task.Delay(Pace, time, cancellation).ConfigureAwait(false);
        }

        if (IsNews(version) && await NewestAccess.ReadAsync(source, time, cancellation).ConfigureAwait(false) is { } newest)
        {
            Offer(AccessCopy.Of(newest.Version, newest.Rows));
        }

        _seen = version;
        HasAsked |= !version.Cluster.IsNone;
    }

    private Task<T> AnswerAsync<T>(ValueTask<T> call, CancellationToken cancellation) =>
        call.AsTask().WaitOrAbandonAsync(Timeout.InfiniteTimeSpan, time, cancellation);

    private void Offer(AccessCopy copy)
    {
        if (Believes(copy.Version) && IsNews(copy.Version))
        {
            _file.Set(copy);
        }
    }

    /// <summary>Invariant: within a history the node never goes back to older rows, whichever upstream it asks.</summary>
    private bool IsNews(AccessVersion offered)
    {
        using var view = store.AcquireView();
        var (cluster, own) = (view.Progress.Cluster, store.Access.NewestVersion(view));
        if (offered.Cluster.IsNone || (!cluster.IsNone && cluster != offered.Cluster)
            || store.Fence.Excludes(offered.Cluster, offered.Position.History))
        {
            return false;
        }

        if (offered.HasHistoryOf(own))
        {
            return offered.Chain != own.Chain && offered.Position.Revision > own.Position.Revision;
        }

        // After a restore the hub's rights count, whatever their revision. A cluster without any needs no copy.
        return offered.Chain != ChainHash.Empty || own.Chain != ChainHash.Empty;
    }

    /// <summary>Saves a new copy, and drops one that the store has caught up with. What fails is repeated by the next call.</summary>
    internal void Persist()
    {
        if (_file.Copy is { } copy && !_file.IsAhead(copy, store.Progress))
        {
            // Order matters: a replica does not sync what it applies, and after a power loss it could be behind the copy again.
            store.Sync();
            _file.Set(null);
        }

        if (!_file.IsSaved)
        {
            _file.Save();
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
