using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// What a client reports about a staged keyspace. A get always sees the node's revision, so an idle client reports that one. Invariant: no
/// healthy report is ahead of an open watch, whose consumer may serve from a cache. Safe for concurrent use.
/// </summary>
internal sealed class KeyspaceReports(KeyspaceClient keyspace, QuicksilverClient client, ClientReports reports) : IReportSource
{
    /// <summary>The watch of a table notices staging by itself.</summary>
    private const int ChecksPerLookupWithTable = 6;

    private readonly Lock _gate = new();
    private readonly Rejections _rejections = new();

    /// <summary>The last event that the consumer of each open watch or table has finished with; the default before the first.</summary>
    private readonly Dictionary<object, WatchCursor> _watches = [];

    private volatile Task? _firstReport;
    private volatile StateReporter? _reporter;
    private KeyspaceReports? _ofTables;

    // What the node has said last.
    private WatchCursor _latest;
    private volatile uint _copy;
    private volatile bool _isStaged;

    private WatchCursor _vouched;
    private int _stagingChecks;

    public bool HasReporter => _reporter is not null;

    public IReportTarget? Target => reports.FindTarget(keyspace.Name);

    public ReaderScope Scope => reports.ScopeOf(keyspace.Name);

    public bool IsStaged => _isStaged;

    public bool ReportsRequests => reports.CountsRequests;

    public ReaderState? Served
    {
        get
        {
            lock (_gate)
            {
                // A watch that still loads, or has not moved to this copy yet, keeps the report where it was.
                var before = IsComparable(_vouched) ? _vouched.Position.Revision : Revision.None;
                var revisions = _watches.Values.Select(cursor => IsComparable(cursor) ? cursor.Position.Revision : before);
                var least = revisions.Append(_latest.Position.Revision).Min(revision => revision.Value);
                return StateAt(_vouched = LatestAt(new(least)));
            }
        }
    }

    public ReaderState? Newest
    {
        get
        {
            lock (_gate)
            {
                return StateAt(reports.Position is { } seen && seen.Covers(_latest.Position) ? _latest with { Position = seen } : _latest);
            }
        }
    }

    /// <summary>
    /// The application is about to get what was read from a copy. It must await the result first, so that the node knows of a reader that
    /// crashes on its first value. The task ends within <see cref="StateReporter.WaitLimit"/>, and never fails.
    /// </summary>
    public Task OnRead(KeyspaceId copy, in AnswerContext context)
    {
        if (_firstReport is { } known && (!context.IsOfStaged || (_isStaged && _copy == copy.Value)))
        {
            return known;
        }

        lock (_gate)
        {
            Learn(copy, context);
            if (_firstReport is null && _reporter is null)
            {
                reports.AwaitStaging(this);
            }

            _reporter?.Wake();
            return _firstReport ??= _reporter is { } reporter && Target is not null ? WaitAsync(reporter) : Task.CompletedTask;
        }

        static async Task WaitAsync(StateReporter reporter) =>
            await reporter.FirstReport.WaitAsync(StateReporter.WaitLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Learn(KeyspaceId copy, in AnswerContext context)
    {
        // Only the reporter ends reports, after its first one.
        (_latest, _copy) = (new(context.Cluster, copy, context.Position), copy.Value);
        _isStaged = context.IsOfStaged || _reporter is { FirstReport.IsCompleted: false };
        if (_isStaged && _reporter is null)
        {
            _reporter = reports.StartReporter(this, []);
            _reporter?.Wake();
        }
    }

    public TableReports ForTable(string name, string prefix) => new(this, reports, name, prefix);

    /// <summary>Null until a node has answered.</summary>
    public ReaderState? StateOf(TableReports table)
    {
        lock (_gate)
        {
            if (_isStaged)
            {
                return Served;
            }

            return _latest.Keyspace == default ? null : StateAt(IsInLatestCopy(table) ? _watches[table] : LatestAt(Revision.None));
        }
    }

    public bool IsInLatestCopy(TableReports table)
    {
        lock (_gate)
        {
            return _watches.TryGetValue(table, out var cursor) && IsComparable(cursor);
        }
    }

    public void OnWatched(object watch, WatchCursor cursor, bool isChange)
    {
        lock (_gate)
        {
            _watches[watch] = cursor;
        }

        if (isChange && _isStaged)
        {
            _reporter?.Wake();
        }
    }

    public void OnClosed(object watch)
    {
        lock (_gate)
        {
            _watches.Remove(watch);
        }
    }

    public void EndRejectionsOf(TableReports table) => _rejections.EndAllOf(table);

    /// <inheritdoc cref="Rejections.MayHaveDropped"/>
    public bool MayHaveDropped(Key key) => _rejections.MayHaveDropped(key);

    /// <param name="table">Null if the application rejects the value.</param>
    public void Reject(Key key, ChainHash? hash, string reason, TableReports? table = null)
    {
        if (_rejections.Add(key, hash, reason, table))
        {
            _reporter?.Wake();
        }

        Volatile.Read(ref _ofTables)?.Reject(key, hash, reason);
    }

    /// <summary>
    /// Passes earlier and later rejections to the client of the tables, which may be the only one that reports. Each client ends its
    /// own, because their nodes can have different values.
    /// </summary>
    public void ShareRejectionsWith(KeyspaceReports ofTables)
    {
        if (ofTables != this && Interlocked.Exchange(ref _ofTables, ofTables) is null)
        {
            _rejections.CopyTo(ofTables._rejections);
        }
    }

    public Task CheckStagingAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_watches.Keys.Any(watch => watch is TableReports) && ++_stagingChecks % ChecksPerLookupWithTable != 0)
            {
                return Task.CompletedTask;
            }
        }

        return TryLookUpAsync(cancellation);
    }

    /// <summary>Asks what the name stands for, without advancing the session. False if the node does not answer.</summary>
    public async Task<bool> TryLookUpAsync(CancellationToken cancellation)
    {
        try
        {
            var answer = await client.Requests.ReadAsync(
                node => node.ResolveAsync(keyspace.Name, client.SessionState.Require(ReadOptions.Eventual)), session: null,
                ReadOptions.Eventual, client.Requests.Begin(), cancellation).ConfigureAwait(false);
            lock (_gate)
            {
                Learn(answer.Keyspace?.Id ?? _latest.Keyspace, answer.Context);
            }

            if (answer.Keyspace is { } found && keyspace.Binding.Known is { } known && found.Id != known.Id
                && !keyspace.Binding.Follow(known.Id, answer.Context))
            {
                keyspace.Binding.Forget();
            }

            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The reads of the application report the cause.
            return false;
        }
    }

    public async Task<bool> RefreshAsync(CancellationToken cancellation)
    {
        if (!await TryLookUpAsync(cancellation).ConfigureAwait(false))
        {
            return false;
        }

        await EndChangedRejectionsAsync(cancellation).ConfigureAwait(false);
        return true;
    }

    public Task EndChangedRejectionsAsync(CancellationToken cancellation) => _rejections.EndChangedAsync(keyspace.Pin(), cancellation);

    private WatchCursor LatestAt(Revision revision) => _latest with { Position = _latest.Position with { Revision = revision } };

    private bool IsComparable(WatchCursor cursor) =>
        cursor.Keyspace == _latest.Keyspace && cursor.Position.History == _latest.Position.History;

    private ReaderState StateAt(WatchCursor cursor) =>
        new(cursor.ToString(), cursor.Position.Revision.Value, _rejections.Faults) { IsReported = _isStaged };
}
