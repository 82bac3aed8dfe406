using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// What one table reports, whether or not its keyspace is staged. Invariant: no healthy report is ahead of the published state, also
/// between two watches. The table's loop writes, and the reporter reads.
/// </summary>
internal sealed class TableReports(KeyspaceReports keyspace, ClientReports reports, string name, string prefix) : IReportSource
{
    private StateReporter? _reporter;
    private volatile ReaderFault? _fault;
    private volatile bool _isFollowing;
    private bool _hasPublished;

    public ReaderScope Scope => keyspace.Scope;

    public IReportTarget? Target => keyspace.Target;

    public bool IsStaged => keyspace.IsStaged;

    public bool ReportsRequests => keyspace.ReportsRequests;

    public ReaderState? Newest => Served;

    public ReaderState? Served =>
        keyspace.StateOf(this) is { } state ? state with { IsReported = true, Faults = OwnFaults().Concat(state.Faults) } : null;

    /// <summary>A table that follows knows its state without asking the node. In a staged keyspace, its client asks.</summary>
    public async Task<bool> RefreshAsync(CancellationToken cancellation)
    {
        if (IsStaged || (_fault is null && Served is null))
        {
            return true;
        }

        if (!(_isFollowing && keyspace.IsInLatestCopy(this)) && !await keyspace.TryLookUpAsync(cancellation).ConfigureAwait(false))
        {
            return false;
        }

        await keyspace.EndChangedRejectionsAsync(cancellation).ConfigureAwait(false);
        return true;
    }

    public void OnOpened()
    {
        keyspace.OnWatched(this, default, isChange: false);
        _reporter = reports.StartReporter(this, [prefix]);
    }

    /// <summary>A node has answered, so the report can say that the table lacks its keys.</summary>
    public void OnAnswered()
    {
        if (_reporter is { FirstReport.IsCompleted: false })
        {
            _reporter.Wake();
        }
    }

    /// <summary>On the path of each change.</summary>
    public void OnPublished(WatchCursor cursor, bool isChange)
    {
        keyspace.OnWatched(this, cursor, isChange);
        if (!_isFollowing)
        {
            (_isFollowing, _hasPublished, _fault) = (true, true, null);
            _reporter?.Wake();
        }
        else if (isChange || prefix.Length > 0)
        {
            _reporter?.Loop?.Tell(isChange ? ReaderNews.Rows : ReaderNews.Progress);
        }
    }

    /// <param name="wasInvalid">True if the key is invalid in the published state too.</param>
    public void OnInvalid(Change.Put put, string reason, bool wasInvalid)
    {
        // An old problem that had no room in the list must not look like a new one when the table loads again.
        if (!wasInvalid || !keyspace.MayHaveDropped(put.Key))
        {
            keyspace.Reject(put.Key, Rejections.HashOf(put.Entry), reason, table: this);
        }
    }

    /// <summary>The watch has ended. That alone is not a fault, because a rollout must not blame a change for an outage.</summary>
    public void OnInterrupted() => _isFollowing = false;

    /// <summary>No row fits the type. The table has judged this revision, so it must not keep a rollout waiting.</summary>
    public void OnMismatch(WatchCursor cursor) => keyspace.OnWatched(this, cursor, isChange: true);

    /// <summary>
    /// The table cannot take the data. The fault lasts until it publishes a state. It has a name only if the application has always run
    /// without the table, because the application's health then still says something about a change.
    /// </summary>
    public void OnRefused(string problem)
    {
        var fault = new ReaderFault(_hasPublished ? null : $"table {name}", $"Table '{name}' does not follow its keyspace. {problem}");
        if (fault != _fault)
        {
            (_isFollowing, _fault) = (false, fault);
            _reporter?.Wake();
        }
    }

    /// <summary>Does not wait for the last report. The client does, before it disconnects.</summary>
    public void OnClosed() => _ = CloseAsync();

    private async Task CloseAsync()
    {
        await (_reporter?.CloseAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        keyspace.EndRejectionsOf(this);
        keyspace.OnClosed(this);
    }

    private IEnumerable<ReaderFault> OwnFaults()
    {
        if (_fault is { } fault)
        {
            yield return fault;
        }
    }
}
