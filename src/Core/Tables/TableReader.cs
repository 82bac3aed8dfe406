using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Gets each state of a table, one at a time.</summary>
/// <param name="validSince">The <see cref="LoadRevision"/> of the state; null unless it is a load of a staged keyspace.</param>
internal delegate void TablePublisher<T>(TableState<T> state, Publication publication, Revision? validSince);

/// <summary>Turns what a <see cref="Follower"/> delivers into the states of a table, its cache file, its reports and its log.</summary>
internal sealed class TableReader<T> : IReader
{
    /// <summary>A keyspace of another format must not write a log line for each of its keys.</summary>
    private const int MaxLoggedKeys = 20;

    /// <summary>A file whose rows have not changed gets a newer cursor this often, so that the change log still has what follows it.</summary>
    private static readonly TimeSpan s_cursorPeriod = TimeSpan.FromMinutes(10);

    private readonly KeyspaceClient _keyspace;
    private readonly TableOptions<T> _options;
    private readonly TablePublisher<T> _publish;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ILink _link;
    private readonly Follower _follower;
    private readonly TableParser<T> _parser;
    private readonly TableReports? _reports;
    private readonly CacheFile? _cache;
    private readonly ProcessHeap _heap = new();
    private readonly TaskCompletionSource _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _refusal;

    /// <summary>That of the follower. It changes just before a state is published, so that a caller who has waited finds no old problem.</summary>
    private volatile string? _problem = "No node has answered yet.";
    private volatile bool _isFromCache;
    private long _progressAt;

    // Under the lock, because the start may publish the cached state while the loop runs.
    private readonly Lock _gate = new();
    private (TableState<T> State, WatchCursor Cursor)? _cached;
    private TableState<T>? _served;
    private WatchCursor _servedAt;

    // Of the loop.
    private string? _logged;
    private bool _wasAnswered;
    private int _loggedKeys;
    private long _mostLoaded;

    public TableReader(ReaderConnection connection, KeyspaceName keyspace, TableOptions<T> options, TablePublisher<T> publish, ILogger logger)
    {
        (_keyspace, _options, _publish, _logger) = (connection.Keyspace(keyspace.Value), options, publish, logger);
        (_link, _time, _parser, Name) = (connection.Link, connection.Client.Requests.Time, new(options), options.NameIn(keyspace));
        _follower = new(connection, keyspace.Value, WatchPrefixes.Of([Encoding.UTF8.GetBytes(options.Prefix)]), this);
        _reports = _keyspace.Reports?.ForTable(Name, options.Prefix);
        _cache = options.CacheFile is { } file && !connection.Client.HasNoCluster
            ? new(file, $"table {CacheFile.SelectionOf(keyspace.Value, [options.Prefix])}", connection.Addresses, _time, logger)
            : null;
        _progressAt = _time.GetTimestamp();
    }

    public string Name { get; }

    public string? Problem => _follower.HasEnded ? "The table or its client was disposed."
        : _isFromCache ? $"It serves its cache file, which may be stale. {_refusal ?? _follower.Problem}".TrimEnd()
        : _refusal ?? _follower.Outage ?? _problem;

    /// <summary>The time since a load has last received keys, or else since the first answer of a node, or the first question.</summary>
    public TimeSpan SinceProgress =>
        _time.GetElapsedTime(Volatile.Read(ref _progressAt)) is var since && _link.SinceFirstTurn is { } asked && asked < since ? asked : since;

    /// <summary>Completes when the keys first turn out not to fit the memory or the type, against which waiting does not help.</summary>
    public Task Refused => _refused.Task;

    /// <summary>The task ends when it is stopped, or when the client is disposed. It never fails.</summary>
    public Task Start(CancellationToken stop)
    {
        // A test that waits for the tables of its host must find this one at once.
        var (host, catchUp) = (_keyspace.Client.HasNoCluster ? null : _keyspace.Client.Host, new CatchUp(_follower, $"Table '{Name}'"));
        host?.Add(catchUp);
        return Detached.Run(async () =>
        {
            await RunAsync(stop).ConfigureAwait(false);
            host?.Remove(catchUp);
        });
    }

    private async Task RunAsync(CancellationToken stop)
    {
        _reports?.OnOpened();
        await ReadCacheAsync(stop).ConfigureAwait(false);
        await _follower.RunAsync(stop).ConfigureAwait(false);
        lock (_gate)
        {
            _cached = null;
        }

        _cache?.Dispose();
        _reports?.OnClosed();
    }

    /// <summary>Publishes the state of the cache file, unless there is a better one, or a node has shown that it is of another cluster.</summary>
    public void StartFromCache()
    {
        lock (_gate)
        {
            if (_cached is var (state, cursor) && _keyspace.Client.SessionState.Cluster is var cluster && (cluster.IsNone || cluster == cursor.Cluster))
            {
                (_cached, _served, _servedAt, _isFromCache) = (null, state, cursor, true);
                _logger.StartedFromCache(Name, state.Revision, _follower.Problem);
                _publish(state, new(cursor, PublicationKind.Load), validSince: null);
                _reports?.OnPublished(cursor, isChange: true);
                _reports?.OnInterrupted();
            }
        }
    }

    private async Task ReadCacheAsync(CancellationToken stop)
    {
        Rows? rows = null;
        try
        {
            if (_cache?.Read(CachedRows.Read) is not { } file)
            {
                return;
            }

            var parser = new PageParser(rows = NewRows(file.Cursor), complete: null, stop);
            foreach (var (rawLength, compressed) in file.Pages)
            {
                await parser.AddAsync(compressed, rawLength).ConfigureAwait(false);
            }

            await parser.CompleteAsync().ConfigureAwait(false);
            if (rows.Table.Mismatch is { } mismatch)
            {
                throw new InvalidDataException(mismatch);
            }

            lock (_gate)
            {
                _cached = (rows.Table.StateAt(file.Cursor.Position), file.Cursor);
            }

            (rows.WrittenAt, rows.Loaded, _mostLoaded) = (_time.GetTimestamp(), 0, 0);
            _follower.StartAt(file.Cursor, rows);
            _ = StartFromCacheLaterAsync(stop);
        }
        catch (Exception e)
        {
            rows?.Dispose();
            if (!stop.IsCancellationRequested)
            {
                _cache!.OnUnusable(DescribeExcess(e) ?? e.Message);
            }
        }
    }

    private async Task StartFromCacheLaterAsync(CancellationToken stop)
    {
        // A load or a replay that makes progress is waited for, as without a file.
        var failed = Task.WhenAny(_follower.Failed, Refused);
        var left = _options.StartTimeout;
        while (left > TimeSpan.Zero && !failed.IsCompleted && _served is null && !stop.IsCancellationRequested)
        {
            await ((Task)failed).WaitAsync(left, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            left = _options.StartTimeout - SinceProgress;
        }

        if (!stop.IsCancellationRequested)
        {
            StartFromCache();
        }
    }

    IFollowedRows IReader.NewRows(WatchCursor head) => NewRows(head);

    private Rows NewRows(WatchCursor head)
    {
        lock (_gate)
        {
            _cached = _cached?.Cursor.Cluster == head.Cluster ? _cached : null;
            var (earlier, at) = (_cached?.State ?? _served, _cached?.Cursor ?? _servedAt);
            var heap = new HeapGuard(_heap, _time);
            var table = new TableRows<T>(_parser, earlier, heap, OnInvalid)
            {
                History = head.Position.History, MaxBytes = _options.MaxBytes,
                ContinuesServed = (head.Cluster, head.Keyspace, head.Position.History) == (at.Cluster, at.Keyspace, at.Position.History),
            };
            return new(this, table, heap, _cache is null ? null : new());
        }
    }

    /// <summary>Only a load that gets further than all earlier ones makes progress, or repeated failures would hold up a start for ever.</summary>
    private void OnProgress(long loaded)
    {
        if (loaded > _mostLoaded)
        {
            _mostLoaded = loaded;
            Volatile.Write(ref _progressAt, _time.GetTimestamp());
        }
    }

    /// <summary>False if the type does not fit the rows. The follower continues, so that the table loads as soon as they are corrected.</summary>
    private bool TryPublish(TableRows<T> rows, Publication publication, Revision? validSince)
    {
        var cursor = publication.Cursor;
        lock (_gate)
        {
            if ((_refusal = _served is null ? rows.Mismatch : null) is { } mismatch)
            {
                // The cache file must not hide that from the start. A rollout gets the rejected keys.
                _cached = null;
                Refuse(mismatch);
                _reports?.OnMismatch(cursor);
                Log(mismatch);
                return false;
            }

            var state = rows.StateAt(cursor.Position);
            var isChange = state.Segments != _served?.Segments;
            (_cached, _served, _servedAt, _loggedKeys, _isFromCache) = (null, state, cursor, 0, false);
            if (isChange && state.Count > 0)
            {
                _parser.Census.Report(state.Count, IsServed, finding => _logger.TypeMayNotFit(Name, finding));
            }

            _problem = publication.Problem;
            Log(_problem);
            _publish(state, publication, validSince);
            _reports?.OnPublished(cursor, isChange);
            return true;
        }
    }

    private bool IsServed(string key) => ReferenceEquals(key, TableMap.Find(_served!.Segments, key).Key);

    public void OnAnswered(in AnswerContext context)
    {
        if (!_wasAnswered)
        {
            // At a busy node, connecting can take most of the time that the first keys have.
            _wasAnswered = true;
            Volatile.Write(ref _progressAt, _time.GetTimestamp());
        }

        _keyspace.Staging.Learn(context);
        _reports?.OnAnswered();
    }

    public void OnProblem(string? problem)
    {
        lock (_gate)
        {
            _problem = problem;
            Log(_refusal ?? problem);
        }
    }

    public string? OnFailed(Exception error)
    {
        if ((_refusal = DescribeExcess(error)) is { } excess)
        {
            Refuse(excess);
            return excess;
        }

        _reports?.OnInterrupted();
        if (error is QuicksilverException { Code: QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.InvalidRequest })
        {
            _reports?.OnRefused(error.Message);
        }

        return null;
    }

    private string? DescribeExcess(Exception error) => error.GetBaseException() switch
    {
        TooManyBytesException => $"Its keys need more than {_options.MaxBytes} bytes. Raise MaxBytes, set a Prefix, or read them from an embedded replica.",
        OutOfMemoryException => $"Its keys do not fit into the memory of this process, whose heap is limited to {_heap.LimitBytes >> 20} MiB. "
            + "Restart the application with more memory, set a Prefix, or read the keys from an embedded replica.",
        _ => null,
    };

    private void Refuse(string problem)
    {
        _reports?.OnRefused(problem);
        _refused.TrySetResult();
    }

    private void OnInvalid(Change.Put put, string reason)
    {
        _reports?.OnInvalid(put, reason, wasInvalid: _served?.Invalid.ContainsKey(put.Key) == true);
        if (_loggedKeys++ < MaxLoggedKeys)
        {
            _logger.InvalidKey(Name, put.Key, put.Entry.Revision, reason);
        }
    }

    /// <summary>Needs the lock.</summary>
    private void Log(string? problem)
    {
        if (problem == _logged)
        {
            return;
        }

        _logged = problem;
        if (problem is null)
        {
            _logger.CurrentAgain(Name);
        }
        else
        {
            _logger.NotCurrent(Name, problem);
        }
    }

    /// <summary>The parsed rows of one load, and their bytes if the table has a cache file.</summary>
    private sealed class Rows(TableReader<T> reader, TableRows<T> table, HeapGuard heap, CachedRows? cached) : IFollowedRows
    {
        /// <summary>Grows with each row and revision from a node.</summary>
        public long Loaded { get; set; }

        public TableRows<T> Table => table;

        /// <summary>When the cache file last got these rows; null if it has others.</summary>
        public long? WrittenAt { get; set; }

        public Action Prepare(RowBlock page) =>
            table.Prepare(page) + cached?.Prepare(page) + (() => reader.OnProgress(Loaded += page.Count));

        public void Apply(RowBlock changes, bool endsRevision)
        {
            table.Apply(changes, endsRevision);
            cached?.Apply(changes);
            reader.OnProgress(++Loaded);
        }

        public void Reserve(long bytes) => heap.BeforeBytes(bytes);

        public async ValueTask PublishAsync(Publication publication, CancellationToken stop)
        {
            var (cursor, options) = (publication.Cursor, reader._options);
            var validSince = publication.Kind != PublicationKind.Load ? null
                : await new LoadRevision(reader._keyspace, Encoding.UTF8.GetBytes(options.Prefix), cursor).FindAsync(options.StartTimeout, stop)
                    .ConfigureAwait(false);
            if (reader.TryPublish(table, publication, validSince) && cached is not null
                && (cached.Publish(cursor) || WrittenAt is not { } at || reader._time.GetElapsedTime(at) >= s_cursorPeriod))
            {
                WrittenAt = reader._time.GetTimestamp();
                reader._cache!.Offer(cached.Merge);
            }
        }

        public void Dispose() => heap.Dispose();
    }
}
