using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The loop of a table: it loads the keys, follows their changes, and loads again whenever its watch ends.</summary>
/// <param name="publish">Gets each state, one at a time.</param>
internal sealed class TableFollower<T>(
    IKeyspace keyspace, TableOptions<T> options, Action<TableState<T>> publish, TimeProvider time, ILogger logger)
{
    /// <summary>A keyspace of another format must not write a log line for each of its keys.</summary>
    private const int MaxLoggedKeys = 20;

    private static readonly TimeSpan s_longestPause = TimeSpan.FromSeconds(2);

    private readonly TableParser<T> _parser = new(options);
    private readonly ProcessHeap _heap = new();
    private readonly ReloadPause _pause = new(keyspace, options.Prefix, time);
    private readonly TableReports? _reports = (keyspace as KeyspaceClient)?.Reports?.ForTable(options.NameIn(keyspace.Name), options.Prefix);
    private readonly TableCatchUp? _catchUp = TableCatchUp.Open(keyspace, options.NameIn(keyspace.Name), options.Prefix);
    private readonly TaskCompletionSource _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _problem = "No node has answered yet.";
    private long _progressAt = time.GetTimestamp();

    // Of the loop.
    private TableState<T>? _served;
    private WatchCursor _servedAt;
    private WatchCursor _receivedAt;
    private string? _mismatch;
    private string? _staleness;
    private string? _logged;
    private bool _isFollowing;
    private bool _wasAnswered;
    private int _loggedKeys;
    private int _failures;
    private long _loaded;
    private long _mostLoaded;

    public string Name { get; } = options.NameIn(keyspace.Name);

    public string? Problem => _problem ?? (keyspace is IClientKeyspace { Client.Connection: null } ? "It is not connected to a node." : null);

    /// <summary>The cursor of the state that is being published.</summary>
    public WatchCursor ServedAt => _servedAt;

    /// <summary>True if the revision of that state is a change of the table's keys, unlike that of a load or a move.</summary>
    public bool IsAtChange { get; private set; }

    /// <summary>The <see cref="LoadRevision"/> of that state; null unless it is a load of a staged keyspace.</summary>
    public Revision? ValidSince { get; private set; }

    /// <summary>The time since a load has last received keys, or else since the first answer of a node.</summary>
    public TimeSpan SinceProgress => time.GetElapsedTime(Volatile.Read(ref _progressAt));

    /// <summary>Completes when the keys first turn out not to fit the memory or the type, against which waiting does not help.</summary>
    public Task Refused => _refused.Task;

    /// <summary>Ends when it is stopped, or when the client is disposed. Never throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        _reports?.OnOpened();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(stop).ConfigureAwait(false);
                Refuse($"Its keys need more than {options.MaxBytes} bytes. Raise MaxBytes, set a Prefix, or read them from an embedded replica.");
            }
            catch (Exception e) when (stop.IsCancellationRequested || e is ObjectDisposedException)
            {
                break;
            }
            catch (Exception e) when (e.GetBaseException() is OutOfMemoryException)
            {
                Refuse(
                    $"Its keys do not fit into the memory of this process, whose heap is limited to {_heap.LimitBytes >> 20} MiB. "
                    + "Restart the application with more memory, set a Prefix, or read the keys from an embedded replica.");
            }
            catch (Exception e)
            {
                SetProblem(CauseOf(e));
                _reports?.OnInterrupted();
                if (e is QuicksilverException { Code: QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.InvalidRequest })
                {
                    _reports?.OnRefused(e.Message);
                }

                var pause = s_longestPause / (1 << Math.Max(0, 6 - _failures++));
                await Task.Delay(Backoff.Jittered(pause), time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            await _pause.WaitAsync(_receivedAt, stop).ConfigureAwait(false);
        }

        _problem = "The table or its client was disposed.";
        _reports?.OnClosed();
        _catchUp?.Close();
    }

    /// <summary>Runs one watch. Returns if the keys exceed the limit, and throws for any other end.</summary>
    private async Task FollowAsync(CancellationToken stop)
    {
        (_isFollowing, _loaded, _mismatch, _receivedAt) = (false, 0, null, default);
        var heap = new HeapGuard(_heap, time);
        var rows = new TableRows<T>(_parser, _served, heap, OnInvalid);
        var watch = new WatchOptions
        {
            PrefixText = options.Prefix, WithInitialState = true, IsOfTable = true, Trouble = e => SetProblem(e.Message), Stale = OnAnswered,
        };
        await foreach (var happened in keyspace.WatchAsync(watch, stop).ConfigureAwait(false))
        {
            happened.ThrowIfLast(keyspace.Name);
            if (happened is WatchEvent.Loading loading)
            {
                // The first page may have keys that were deleted during the load.
                _receivedAt = _receivedAt == default ? loading.ReadAt : _receivedAt;
                await LoadAsync(rows, heap, loading, stop).ConfigureAwait(false);
                if (keyspace is KeyspaceClient && loading.Changes is List<Change> page)
                {
                    // Only the enumerators still have this page, and they would keep its rows alive until the next one.
                    page.Clear();
                }
            }
            else
            {
                _receivedAt = happened.Cursor;
                rows.Apply(happened.ChangesOf());
            }

            if (rows.Bytes > options.MaxBytes)
            {
                return;
            }

            if (happened is not WatchEvent.Loading && !happened.HasMore)
            {
                IsAtChange = happened is WatchEvent.Changed { IsMove: false };
                ValidSince = happened is WatchEvent.Loaded && keyspace is KeyspaceClient own
                    ? await new LoadRevision(own, Encoding.UTF8.GetBytes(options.Prefix), happened.Cursor)
                        .FindAsync(options.StartTimeout, stop).ConfigureAwait(false)
                    : null;
                Publish(rows, happened.Cursor);
            }
        }

        throw new IOException("The watch has ended.");
    }

    private async ValueTask LoadAsync(TableRows<T> rows, HeapGuard heap, WatchEvent.Loading loading, CancellationToken stop)
    {
        var (changes, at) = (loading.Changes, loading.ReadAt);
        if (!changes.Any(change => change is Change.Put { Entry.IsLeftOut: true }))
        {
            Load(rows, changes, at);
            return;
        }

        foreach (var change in changes.TakeWhile(_ => rows.Bytes <= options.MaxBytes))
        {
            heap.BeforeValue((change as Change.Put)?.Entry.Length ?? 0);
            Load(rows, [change is Change.Put put ? put with { Entry = await put.Entry.LoadAsync(stop).ConfigureAwait(false) } : change], at);
        }
    }

    /// <summary>Only a load that gets further than all earlier ones makes progress, or repeated failures would hold up a start for ever.</summary>
    private void Load(TableRows<T> rows, IReadOnlyList<Change> changes, WatchCursor at)
    {
        var continuesServed = at != default && (at.Cluster, at.Keyspace) == (_servedAt.Cluster, _servedAt.Keyspace)
            && at.Position.History == _servedAt.Position.History && at.Position.Revision >= _servedAt.Position.Revision;
        rows.Apply(changes, continuesServed);
        _loaded += changes.Count;
        if (_loaded > _mostLoaded)
        {
            _mostLoaded = _loaded;
            Volatile.Write(ref _progressAt, time.GetTimestamp());
        }
    }

    private void Publish(TableRows<T> rows, WatchCursor cursor)
    {
        // Invariant: within one history a table never goes back, although it may have loaded again from a node that lags.
        if (_served?.Position.History == cursor.Position.History && cursor.Position.Revision < _served.Revision)
        {
            SetProblem("The node lags behind the state of the table.");
            return;
        }

        // The watch continues, so that the table loads as soon as the data is corrected. A rollout gets the rejected keys.
        _mismatch = _served is null ? rows.Mismatch : null;
        if (_mismatch is not null)
        {
            Refuse(_mismatch);
            _reports?.OnMismatch(cursor);
            return;
        }

        var state = rows.StateAt(cursor.Position);
        var isChange = state.Segments != _served?.Segments;
        (_served, _servedAt, _isFollowing, _failures, _loggedKeys) = (state, cursor, true, 0, 0);
        if (isChange && state.Count > 0)
        {
            _parser.Census.Report(state.Count, IsServed, finding => logger.TypeMayNotFit(Name, finding));
        }

        SetProblem(_staleness);
        publish(state);
        _reports?.OnPublished(cursor, isChange);
        _catchUp?.Served = cursor;
        _pause.Reset();
    }

    private bool IsServed(string key) => ReferenceEquals(key, TableMap.Find(_served!.Segments, key).Key);

    private void Refuse(string problem)
    {
        SetProblem(problem);
        _reports?.OnRefused(problem);
        _refused.TrySetResult();
    }

    private void OnAnswered(string? staleness)
    {
        if (!_wasAnswered)
        {
            // At a busy node, connecting can take most of the time that the first keys have.
            _wasAnswered = true;
            Volatile.Write(ref _progressAt, time.GetTimestamp());
        }

        _reports?.OnAnswered();
        _staleness = staleness is null ? null : $"It may lack changes: {staleness}.";
        if (_isFollowing || _mismatch is not null)
        {
            SetProblem(_mismatch ?? _staleness);
        }
    }

    private void OnInvalid(Change.Put put, string reason)
    {
        _reports?.OnInvalid(put, reason, wasInvalid: _served?.Invalid.ContainsKey(put.Key) == true);
        if (_loggedKeys++ < MaxLoggedKeys)
        {
            logger.InvalidKey(Name, put.Key, put.Entry.Revision, reason);
        }
    }

    private void SetProblem(string? problem)
    {
        _problem = problem;
        if (problem == _logged)
        {
            return;
        }

        _logged = problem;
        _catchUp?.Problem = problem;
        if (problem is null)
        {
            logger.CurrentAgain(Name);
        }
        else
        {
            logger.NotCurrent(Name, problem);
        }
    }

    /// <summary>The advice of these errors is for the caller of a watch.</summary>
    private string CauseOf(Exception e) => (e as QuicksilverException)?.Code switch
    {
        QuicksilverErrorCode.TooOld => "Its next changes are no longer retained, so it loads again.",
        QuicksilverErrorCode.ForeignPosition when _isFollowing => "The hub was restored or replaced, so it loads again.",
        QuicksilverErrorCode.ForeignPosition =>
            "Its node has the data of another cluster or history. A table follows a new cluster only at the first address of its client.",
        _ => e.Message,
    };
}
