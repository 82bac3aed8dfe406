using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// Does the actions of a <see cref="Puller"/> that change the store, and decides which event each outcome is. Synchronous; not thread-safe.
/// </summary>
internal sealed partial class ReplicaWriter(IPulledStore store, ReplicaLogClock clock, PullSpans spans, TimeProvider time, ILogger logger)
{
    private PageCompression _compression = new();

    // As many pages were applied when the last copy took the place of what was there; -1 for no copy.
    private long _pagesAtCopy = -1;

    public long AppliedPages { get; private set; }

    public long AppliedRecords { get; private set; }

    public long ReceivedBytes { get; private set; }

    /// <summary>A new session knows nothing of the pages of the last one.</summary>
    public void BeginSession() => _compression = new();

    /// <summary>What is not wanted any more goes at once; what is wanted newly comes with a copy.</summary>
    /// <param name="mayWiden">True if keyspaces that do not exist yet need no copy.</param>
    public void Subscribe(Subscription wanted, bool mayWiden = false)
    {
        try
        {
            var before = store.Progress.Subscription;
            var adds = store.Subscribe(wanted) && !(mayWiden && store.TryWiden(wanted));
            if (!store.Progress.Subscription.Covers(before))
            {
                LogLetGo(store.Progress.Subscription, before);
            }

            if (adds)
            {
                LogAdds(wanted, store.Progress.Subscription);
            }
        }
        catch (StorageException e)
        {
            // The first page meets the same fault, and says so.
            LogStorageFailed(e);
        }
    }

    /// <summary>A replica of a cluster without records is part of it all the same, for its readers and children.</summary>
    public PullEvent? Level(LogPage page, long at)
    {
        if (store.Progress.Position.Revision == Revision.None && store.Progress.Cluster != page.Cluster)
        {
            try
            {
                store.Apply(page, null);
            }
            catch (MalformedDataException e)
            {
                LogRefused(page.From.Value, e.Message);
                return new PullEvent.Refused(e.Message);
            }
            catch (StorageException e)
            {
                return OnStorageFailed(e);
            }
        }

        clock.Applied(page, at);
        return null;
    }

    public PullEvent Apply(PullAction.Apply apply)
    {
        var (page, at) = (apply.Page, apply.At);
        using var traced = spans.PullOf(page) is { } pull ? Traces.Guard(() => spans.Start(Traces.ApplyPage, ActivityKind.Internal, pull.Context)) : default;
        var span = traced.Span;
        try
        {
            // Whole, where it says how far to go: the state machine was told so.
            var upTo = apply.UpTo is { } end ? (end, store.Received.Progress.Chain) : default((Revision, ChainHash)?);
            var progress = store.Apply(_compression.Decompress(page), upTo);
            AppliedPages++;
            ReceivedBytes += page.Records.Length;
            AppliedRecords += progress.Position.Revision.Value - page.From.Value + 1;
            clock.Applied(upTo is null ? page : page with { To = progress.Position.Revision.Next }, at);
            span?.SetTag(Traces.RevisionTag, progress.Position.Revision.Value);
            return new PullEvent.Applied(progress.Position, progress.Chain);
        }
        catch (NoRoomException e)
        {
            span.Fails(e);
            LogNoRoom(e.Message);
            return new PullEvent.Paused(PauseCauses.LowDisk);
        }
        catch (MalformedDataException e)
        {
            span.Fails(e);
            LogRefused(page.From.Value, e.Message);
            return new PullEvent.Refused(e.Message);
        }
        catch (StorageException e)
        {
            span.Fails(e);
            return OnStorageFailed(e);
        }
    }

    /// <summary>
    /// What is damaged can be replaced, whoever meets it first: a compaction that does leaves a database that takes no writes. A copy that takes none
    /// either says that it is the disk.
    /// </summary>
    private PullEvent OnStorageFailed(StorageException e)
    {
        LogStorageFailed(e);
        return e.Fault == StorageFault.Corrupt && _pagesAtCopy != AppliedPages
            ? new PullEvent.Damaged(e.Message)
            : new PullEvent.ApplyFailed(e.Message);
    }

    public PullEvent Install(PullAction.Install install)
    {
        try
        {
            // Whole, because the state machine was told so.
            var header = store.Received;
            var before = store.Progress;
            var hasDropped = !install.Adds && DroppedWrites.AreIn(before, header.Progress);
            if (install.Adds)
            {
                store.AddReceived();
            }
            else
            {
                store.InstallReceived(install.Quarantine || hasDropped ? time.GetUtcNow() : null);
                _pagesAtCopy = AppliedPages;
            }

            LogInstalled(header.Source, store.Progress.Position.Revision.Value, store.Progress.Subscription);
            if (hasDropped)
            {
                LogDropped(before.Position.Revision.Value);
            }
            else if (install.Quarantine)
            {
                LogQuarantined();
            }

            return new PullEvent.Installed(store.Progress);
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
        finally
        {
            store.ReleaseReceived();
        }
    }

    public PullEvent Adopt(HistoryId history)
    {
        try
        {
            store.Adopt(history);
            LogAdopted(store.Progress.Position.Revision.Value);
            return new PullEvent.StoreChanged(store.Progress);
        }
        catch (StorageException e)
        {
            LogStorageFailed(e);
            return new PullEvent.ApplyFailed(e.Message);
        }
    }

    public void DiscardSnapshot()
    {
        try
        {
            store.DiscardIncoming();
        }
        catch (StorageException e)
        {
            // It only takes room.
            LogNotDiscarded(e.Message);
        }
    }

    [LoggerMessage(3, LogLevel.Warning, "Rejected a replication page at revision {From}, nothing applied: {Why}. If this repeats, see docs/troubleshooting.md#quicksilverpagesrejected")]
    private partial void LogRefused(long from, string why);

    [LoggerMessage(4, LogLevel.Error, "Storage error while applying a replication page. A snapshot replaces corrupted data; otherwise see docs/troubleshooting.md#disk-failure")]
    private partial void LogStorageFailed(Exception e);

    [LoggerMessage(30, LogLevel.Error, "{Problem} Replication is paused, reads continue. See docs/troubleshooting.md#quicksilverdisklow")]
    private partial void LogNoRoom(string problem);

    [LoggerMessage(10, LogLevel.Information, "Installed snapshot from {Source} at revision {Revision}; replicating {Keyspaces}")]
    private partial void LogInstalled(NodeId source, long revision, Subscription keyspaces);

    [LoggerMessage(11, LogLevel.Error, "Installing a snapshot failed. It is retried; check the free disk space")]
    private partial void LogInstallFailed(Exception e);

    [LoggerMessage(14, LogLevel.Error, "Local data diverged from two independent upstreams and was replaced. The old database is in 'quarantined-...'; find the cause, then delete it")]
    private partial void LogQuarantined();

    [LoggerMessage(21, LogLevel.Warning, "The hub was restored, and may lack writes that this node had, up to revision {Revision}. The old database is in 'quarantined-...'. Read those writes if you need them (docs/backup.md#read-the-writes-that-a-restore-dropped), then delete it")]
    private partial void LogDropped(long revision);

    [LoggerMessage(22, LogLevel.Information, "The hub was restored, and has what this node has at revision {Revision}; continuing without a snapshot")]
    private partial void LogAdopted(long revision);

    [LoggerMessage(15, LogLevel.Information, "Keyspace filter reduced from {Before} to {Keyspaces}; deleting the others")]
    private partial void LogLetGo(Subscription keyspaces, Subscription before);

    [LoggerMessage(16, LogLevel.Information, "Keyspace filter is {Wanted}, local data has {Keyspaces}; fetching the others")]
    private partial void LogAdds(Subscription wanted, Subscription keyspaces);

    [LoggerMessage(12, LogLevel.Warning, "Could not delete an incomplete snapshot: {Why}. It only takes space; check the disk")]
    private partial void LogNotDiscarded(string why);
}
