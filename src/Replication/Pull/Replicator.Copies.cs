using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <content>Copies of a source's state, of all of it or of keyspaces to add.</content>
public sealed partial class Replicator
{
    /// <summary>The snapshot that is being received; null for none.</summary>
    public SnapshotProgress? Copy => _copy.Progress;

    /// <summary>What is not wanted any more goes at once; what is wanted newly comes with a copy.</summary>
    private void Subscribe()
    {
        try
        {
            var before = _store.Progress.Subscription;
            var adds = _store.Subscribe(_wanted);
            if (!before.Equals(_store.Progress.Subscription))
            {
                LogLetGo(_store.Progress.Subscription, before);
                _applier = new(_store);
            }

            if (adds)
            {
                LogAdds(_wanted, _store.Progress.Subscription);
            }
        }
        catch (StorageException e)
        {
            // The first page meets the same fault, and says so.
            LogStorageFailed(e);
        }
    }

    /// <summary>Opens a session. Request and answer name the newest history of each side: so either learns that it needs a copy.</summary>
    private async Task<PullEvent> OpenAsync(ILogSource source, PullAction.Open open, CancellationToken cancellation)
    {
        var keyspaces = _store.Progress.Subscription.Patterns?.ToArray();
        var request = new OpenPullRequest(_self.Node, _self.Region, _self.Gateway, open.Cluster, open.Position, open.Chain, open.Accepts, keyspaces)
        {
            Newest = _store.Fence.Newest,
        };
        var answer = await source.OpenAsync(request, cancellation).ConfigureAwait(false);
        _store.Fence.HearFromUpstream(answer.Cluster, answer.Source.History);
        if (answer.Status == OpenPullStatus.Diverged && _store.Fence.IsReplaced && answer.Source.History == _store.Fence.Newest)
        {
            // Writes need the hub's time before the snapshot is here. Revisions of two histories say nothing of a lag.
            _clock.Hear(answer.LogTime, open.Position.Revision, _time.GetTimestamp());
        }

        return new PullEvent.Opened(open.Attempt, answer);
    }

    /// <summary>One at a time: they share a directory.</summary>
    private async Task<IncomingSnapshot?> ReceiveAsync(PullAction.Bootstrap bootstrap, Task<IncomingSnapshot?> before)
    {
        // Its own link, and not one that comes while it waits.
        var connection = Volatile.Read(ref _connection);
        (await before.ConfigureAwait(false))?.Dispose();
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            if (connection is null)
            {
                throw new InvalidOperationException("The connection to the upstream is down.");
            }

            using var linked = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, connection.Lost);
            var snapshot = await _copy.ReceiveAsync(
                connection.Snapshots, connection.Node, isOfUse: null, linked.Token, _wanted, bootstrap.Adds ? _store.Progress.Subscription : null).ConfigureAwait(false);
            _events.Writer.TryWrite(new(new PullEvent.SnapshotReceived(bootstrap.Attempt, snapshot.Header!.Progress.Position.Revision)));
            return snapshot;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (bootstrap.Adds && !_stop.IsCancellationRequested)
            {
                LogNotAdded(e.Message);
            }

            // Whatever it was: what was received stays, and the next try goes on.
            _events.Writer.TryWrite(new(new PullEvent.BootstrapFailed(bootstrap.Attempt, e.Message)));
            return null;
        }
    }

    private PullEvent Install(PullAction.Install install)
    {
        // Whole, because Progress was told so.
        using var snapshot = _receiving.Result!;
        _receiving = Task.FromResult<IncomingSnapshot?>(null);
        try
        {
            var header = snapshot.Header!;
            var before = _store.Progress;
            var hasDropped = !install.Adds && DroppedWrites.AreIn(before, header.Progress);
            if (install.Adds)
            {
                _store.Add(snapshot);
            }
            else
            {
                _store.Install(snapshot, install.Quarantine || hasDropped ? _time.GetUtcNow() : null);
                _pagesAtCopy = _appliedPages;
            }

            // What it knew of the keyspaces was of another state.
            _applier = new(_store);
            LogInstalled(header.Source, _store.Progress.Position.Revision.Value, _store.Progress.Subscription);
            if (hasDropped)
            {
                LogDropped(before.Position.Revision.Value);
            }
            else if (install.Quarantine)
            {
                LogQuarantined();
            }

            return new PullEvent.Installed(_store.Progress);
        }
        catch (Exception e) when (e is StorageException or ArgumentException)
        {
            // The old state is there, as it was. What was received is no use, unless it is only this node's disk.
            LogInstallFailed(e);
            if (e is not StorageException { Fault: StorageFault.Io })
            {
                DiscardSnapshot();
            }

            return new PullEvent.BootstrapFailed(install.Attempt, e.Message);
        }
    }

    private void DiscardSnapshot()
    {
        try
        {
            _store.DiscardIncoming();
        }
        catch (StorageException e)
        {
            // It only takes room.
            LogNotDiscarded(e.Message);
        }
    }

    [LoggerMessage(10, LogLevel.Information, "Installed snapshot from {Source} at revision {Revision}; replicating {Keyspaces}")]
    private partial void LogInstalled(NodeId source, long revision, Subscription keyspaces);

    [LoggerMessage(11, LogLevel.Error, "Installing a snapshot failed")]
    private partial void LogInstallFailed(Exception e);

    [LoggerMessage(14, LogLevel.Error, "Local data diverged from two independent upstreams and was replaced. The old database is in 'quarantined-...'; find the cause, then delete it")]
    private partial void LogQuarantined();

    [LoggerMessage(21, LogLevel.Warning, "The hub was restored, and may lack writes that this node had, up to revision {Revision}. The old database is in 'quarantined-...'")]
    private partial void LogDropped(long revision);

    [LoggerMessage(15, LogLevel.Information, "Keyspace filter reduced from {Before} to {Keyspaces}; deleting the others")]
    private partial void LogLetGo(Subscription keyspaces, Subscription before);

    [LoggerMessage(16, LogLevel.Information, "Keyspace filter is {Wanted}, local data has {Keyspaces}; fetching the others")]
    private partial void LogAdds(Subscription wanted, Subscription keyspaces);

    [LoggerMessage(17, LogLevel.Warning, "Fetching added keyspaces failed, retrying: {Why}")]
    private partial void LogNotAdded(string why);

    [LoggerMessage(12, LogLevel.Warning, "Could not delete an incomplete snapshot: {Why}")]
    private partial void LogNotDiscarded(string why);
}
