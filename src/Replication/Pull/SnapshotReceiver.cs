using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Runs the snapshot downloads of a <see cref="Replicator"/>, and owns the snapshot that was received last. For its loop only.</summary>
/// <param name="report">Gets the result of each download, on any thread.</param>
internal sealed partial class SnapshotReceiver(
    ReplicaIdentity self, NodeStore store, Action<PullEvent> report, Func<IncomingSnapshot, TimeSpan> patience, TimeProvider time,
    ILogger logger, CancellationToken stop)
{
    private readonly SnapshotDownload _copy = new(self, store, logger) { Time = time, Patience = patience };
    private readonly NodeStore _store = store;
    private readonly ILogger _logger = logger;
    private Task<IncomingSnapshot?> _receiving = Task.FromResult<IncomingSnapshot?>(null);
    private Action? _cancel;
    private volatile SnapshotProgress? _installed;

    /// <summary>The snapshot that is being received or installed; null for none. Any thread may read it.</summary>
    public SnapshotProgress? Progress => _copy.Progress ?? _installed;

    /// <summary>Only after <see cref="PullEvent.SnapshotReceived"/> was reported for the last download.</summary>
    public IncomingSnapshot Whole => _receiving.Result!;

    /// <param name="connection">The download uses this link, and not one that comes while it waits. Null if none is up.</param>
    public void Begin(PullAction.Bootstrap bootstrap, Subscription wanted, UpstreamConnection? connection)
    {
        // Not disposed: it has no timer, and may be cancelled after its download has ended.
        var cancelled = new CancellationTokenSource();
        _cancel = cancelled.Cancel;
        _receiving = ReceiveAsync(bootstrap, wanted, connection, _receiving, cancelled.Token);
    }

    /// <summary>Ends the last download, if it still runs.</summary>
    public void Cancel() => _cancel?.Invoke();

    /// <summary>Returns <see cref="Whole"/>, and reports it as being installed until <see cref="Release"/>.</summary>
    public IncomingSnapshot BeginInstall()
    {
        _installed = _copy.WhileInstalled(Whole.Header!);
        return Whole;
    }

    /// <summary>Closes <see cref="Whole"/>.</summary>
    public void Release()
    {
        _installed = null;
        using var snapshot = Whole;
        _receiving = Task.FromResult<IncomingSnapshot?>(null);
    }

    /// <summary>Waits for the last download, and closes its snapshot.</summary>
    public async Task EndAsync() => (await _receiving.ConfigureAwait(false))?.Dispose();

    /// <summary>One at a time: they share a directory.</summary>
    private async Task<IncomingSnapshot?> ReceiveAsync(
        PullAction.Bootstrap bootstrap, Subscription wanted, UpstreamConnection? connection, Task<IncomingSnapshot?> before,
        CancellationToken cancelled)
    {
        (await before.ConfigureAwait(false))?.Dispose();
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            if (connection is null)
            {
                throw new InvalidOperationException("The connection to the upstream is down.");
            }

            using var linked = CancellationTokenSource.CreateLinkedTokenSource(stop, connection.Lost, cancelled);
            var snapshot = await _copy.ReceiveAsync(
                connection.Snapshots, connection.Node, isOfUse: null, linked.Token, wanted, bootstrap.Adds ? _store.Progress.Subscription : null).ConfigureAwait(false);
            report(new PullEvent.SnapshotReceived(bootstrap.Attempt, snapshot.Header!.Progress.Position.Revision));
            return snapshot;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (bootstrap.Adds && !stop.IsCancellationRequested && !cancelled.IsCancellationRequested)
            {
                LogNotAdded(e.Message);
            }

            // Whatever it was: what was received stays, and the next try goes on.
            report(new PullEvent.BootstrapFailed(bootstrap.Attempt, e.Message));
            return null;
        }
    }

    [LoggerMessage(17, LogLevel.Warning, "Fetching added keyspaces failed, retrying: {Why}. Check that the upstream has them, and the free disk space")]
    private partial void LogNotAdded(string why);
}
