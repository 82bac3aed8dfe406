using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A table that its caller owns. After its disposal it keeps its last state, and follows no more changes.</summary>
public sealed class LiveTable<T> : ITable<T>, ITableStatus, IAwaitedTable, IAsyncDisposable, IDisposable
{
    private readonly QuicksilverClient _client;
    private readonly TableWaiter _waiter;
    private readonly KeyspaceStaging _staging;
    private readonly IEmbeddedKeyspace? _embedded;
    private readonly TableOptions<T> _options;
    private readonly TableReader<T> _reader;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    // Neither source is disposed: listeners may use their tokens later, and they have no timers.
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Null until somebody asks for a change token.</summary>
    private CancellationTokenSource? _nextChange;

    // Invariant: the state is written before these signals are replaced. A reader that takes a signal first misses no state.
    private volatile TableState<T>? _state;
    private TaskCompletionSource _nextState = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loop = Task.CompletedTask;

    // The follower and the waiters both bring the table further. They write the state, the signals and these under the lock.
    private readonly Lock _gate = new();
    private WatchCursor _cursor;
    private long _version;

    private LiveTable(ReaderConnection connection, KeyspaceName name, IClientKeyspace origin, TableOptions<T> options)
    {
        var followed = connection.Keyspace(name.Value);
        (_client, _options, _embedded, _time) = (origin.Client, options, origin as IEmbeddedKeyspace, origin.Client.Requests.Time);
        (_waiter, _staging) = (new(this, followed, origin, options.Prefix, _stop.Token), followed.Staging);
        _logger = _client.Loggers.CreateLogger(TableLog.Category);
        _reader = new(connection, name, options, Publish, _logger);
    }

    /// <inheritdoc/>
    public TableState<T> Current => _state ?? throw NotLoaded("");

    /// <inheritdoc/>
    public bool IsLoaded => _state is not null;

    /// <inheritdoc/>
    public string? Problem => _reader.Problem;

    string ITableStatus.Name => _reader.Name;

    Revision ITableStatus.Revision => ((IAwaitedTable)this).Progress.Position.Revision;

    int ITableStatus.Count => _state?.Count ?? 0;

    int ITableStatus.InvalidCount => _state?.Invalid.Count ?? 0;

    TableProgress IAwaitedTable.Progress
    {
        get
        {
            lock (_gate)
            {
                return new(_cursor, _version, _nextState.Task);
            }
        }
    }

    /// <inheritdoc/>
    public ValueTask<TableState<T>> WaitForAsync(Revision revision = default, CancellationToken cancellation = default)
    {
        if (revision <= Revision.None)
        {
            return WaitForWatchAsync(revision, cancellation);
        }

        // After a restore, the revision of a new write can be lower than that of the table's old state.
        return _state is { } state && state.Revision >= revision && !_client.SessionState.History.Replaces(state.Position.History)
            && !_staging.MayBeStagedAt(state.Position with { Revision = revision })
            ? new(state)
            : WaitWithRequestsAsync(revision, cancellation);
    }

    /// <inheritdoc/>
    public IDisposable OnChange(Action<TableChange<T>> listener)
    {
        ArgumentNullException.ThrowIfNull(listener);
        return OnChange(change =>
        {
            listener(change);
            return Task.CompletedTask;
        });
    }

    /// <inheritdoc/>
    public IDisposable OnChange(Func<TableChange<T>, Task> listener)
    {
        ArgumentNullException.ThrowIfNull(listener);
        var (subscription, progress) = (new TableSubscription(), new TableListener<T>(_state));
        var scheduler = TaskScheduler.Current;
        _ = Detached.Run(() => NotifyAsync(change => subscription.RunOn(scheduler, () => listener(change)), progress, subscription.Ended));
        return subscription;
    }

    /// <inheritdoc/>
    public IChangeToken GetChangeToken()
    {
        var next = Volatile.Read(ref _nextChange);
        if (next is null && new CancellationTokenSource() is var created)
        {
            next = Interlocked.CompareExchange(ref _nextChange, created, null) ?? created;
        }

        return new TableChangeToken(e => _logger.CallbackFailed(_reader.Name, e), next!.Token);
    }

    /// <summary>Stops following. Calls of <see cref="WaitForAsync"/> that still wait throw <see cref="ObjectDisposedException"/>.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    void IAwaitedTable.Advance(WatchCursor from, Revision to)
    {
        lock (_gate)
        {
            if (_cursor.Keyspace == from.Keyspace && _cursor.Position.Covers(from.Position) && to > _cursor.Position.Revision
                && !_nextState.Task.IsCanceled)
            {
                var state = _state!.At(to);
                Serve(state, _cursor with { Position = state.Position }, hasSameRows: true);
            }
        }
    }

    internal static LiveTable<T> Start(IKeyspace keyspace, TableOptions<T> options)
    {
        var origin = keyspace as IClientKeyspace ?? throw new NotSupportedException(
            $"A table needs a keyspace of QuicksilverClient or of the embedded replica, and not {keyspace.GetType().Name}. "
            + "Open it from the client that this one wraps. In a test, replace ITable<T> with a fake, or use the test server.");
        var connection = origin.Client.Readers;
        if (keyspace is KeyspaceClient { Reports: { } ofApplication } && connection.Keyspace(keyspace.Name.Value).Reports is { } ofTables)
        {
            ofApplication.ShareRejectionsWith(ofTables);
        }

        var table = new LiveTable<T>(connection, keyspace.Name, origin, options.Copy());
        origin.Client.Requests.Instruments?.Add(table);
        var following = table._reader.Start(table._stop.Token);
        table._loop = Detached.Run(() => table.EndAfterAsync(following));
        return table;
    }

    /// <summary>Waits for the first load while that makes progress, unless the table is optional.</summary>
    internal async Task WaitForStartAsync(CancellationToken cancellation)
    {
        if (_options.Optional || _client.HasNoCluster)
        {
            return;
        }

        Task ended = Task.WhenAny(Volatile.Read(ref _nextState).Task, _reader.Refused);
        var snapshot = new SnapshotClock(_time);
        for (var left = _options.StartTimeout; !IsLoaded && !ended.IsCompleted && left > TimeSpan.Zero;)
        {
            var wait = _embedded is not null && left > SnapshotClock.Period ? SnapshotClock.Period : left;
            await ended.WaitAsync(wait, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            snapshot.Observe(_embedded?.Snapshot ?? default);
            left = _options.StartTimeout - TimeSpan.FromTicks(Math.Min(_reader.SinceProgress.Ticks, snapshot.SinceProgress.Ticks));
        }

        _reader.StartFromCache();
        if (!IsLoaded)
        {
            throw NotLoaded(ended.IsCompleted ? "" : " To wait longer, raise its StartTimeout; to start without the cluster, set CacheFile or Optional.");
        }
    }

    private async Task EndAfterAsync(Task following)
    {
        await following.ConfigureAwait(false);
        _client.Requests.Instruments?.Remove(this);
        lock (_gate)
        {
            _nextState.SetCanceled(CancellationToken.None);
        }
    }

    private void Publish(TableState<T> state, Publication publication, Revision? validSince)
    {
        var (cursor, isAtChange) = (publication.Cursor, publication.Kind == PublicationKind.Change);
        if (isAtChange && _staging.MayBeStagedAt(state.Position))
        {
            _staging.IsWrite.Update(state.Position, static _ => false);
        }

        lock (_gate)
        {
            // Invariant: within one history a table never goes back, although its waiters may have brought it ahead of its follower.
            var isSameHistory = _state?.Position.History == state.Position.History;
            if (isSameHistory && state.Revision < _cursor.Position.Revision)
            {
                return;
            }

            var hasSameRows = !isAtChange && isSameHistory && cursor.Keyspace == _cursor.Keyspace
                && state.Segments == _state!.Segments && state.Invalid == _state.Invalid;
            Serve(hasSameRows || isAtChange ? state : Backdate(state, cursor, validSince), cursor, hasSameRows);
        }
    }

    /// <summary>Gives a load or a move in a staged keyspace a revision that is not a staged write, if one is known. Needs the lock.</summary>
    private TableState<T> Backdate(TableState<T> state, WatchCursor cursor, Revision? validSince)
    {
        if (!_staging.MayBeStagedAt(state.Position))
        {
            return state;
        }

        var shown = _state?.Position.History == state.Position.History ? _state.Revision : Revision.None;
        if (validSince is { } since && (since > shown || cursor.Keyspace == _cursor.Keyspace))
        {
            _staging.IsWrite.Update(state.Position with { Revision = since }, static _ => false);
            return state.At(since > shown ? since : shown);
        }

        // A move that changes rows keeps its own revision, so that a table which catches up with it has moved too.
        return shown > Revision.None && state.Segments == _state!.Segments ? state.At(shown) : state;
    }

    /// <summary>Needs the lock.</summary>
    private void Serve(TableState<T> state, WatchCursor cursor, bool hasSameRows)
    {
        // A table of a staged keyspace keeps the revision of its last change. A newer one may be that of a staged write, and
        // another table that is to catch up with this one would then wait for its rollout.
        var keepsRevision = hasSameRows && _staging.MayBeStagedAt(state.Position)
            && _staging.IsWrite.Find(_state!.Position) != true;
        var isChange = state.Segments != _state?.Segments;
        (_cursor, _version) = (cursor, hasSameRows ? _version : _version + 1);
        _state = keepsRevision ? _state : state;
        if (isChange && Interlocked.Exchange(ref _nextChange, null) is { } change)
        {
            _ = SignalAsync(change);
        }

        Interlocked.Exchange(ref _nextState, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    private ValueTask<TableState<T>> WaitForWatchAsync(Revision revision, CancellationToken cancellation) =>
        WaitUntilAsync(state => state.Revision >= revision, cancellation);

    private async ValueTask<TableState<T>> WaitWithRequestsAsync(Revision revision, CancellationToken cancellation)
    {
        while (true)
        {
            var version = await _waiter.WaitAsync(revision, cancellation).ConfigureAwait(false);
            lock (_gate)
            {
                if ((version ?? _version) == _version && _cursor.Position.Revision >= revision)
                {
                    return _state!.Revision >= revision ? _state : _state.At(revision);
                }
            }
        }
    }

    private async ValueTask<TableState<T>> WaitUntilAsync(Func<TableState<T>, bool> isWanted, CancellationToken cancellation)
    {
        while (true)
        {
            var next = Volatile.Read(ref _nextState).Task;
            if (_state is { } state && isWanted(state))
            {
                return state;
            }

            await next.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(next.IsCanceled, this);
        }
    }

    private async Task NotifyAsync(Func<TableChange<T>, Task> listener, TableListener<T> progress, CancellationToken ended)
    {
        try
        {
            while (true)
            {
                var next = Volatile.Read(ref _nextState).Task;
                if (progress.RetryAfter is { } pause)
                {
                    await WaitForRetryAsync(progress, pause, ended).ConfigureAwait(false);
                }
                else if (_state?.Segments == progress.Seen?.Segments)
                {
                    await next.WaitAsync(ended).ConfigureAwait(false);
                    continue;
                }

                ended.ThrowIfCancellationRequested();
                await CallAsync(listener, progress).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The subscription or the table has ended.
        }
    }

    /// <summary>Waits for a change, or until a failed call is due again.</summary>
    private async ValueTask WaitForRetryAsync(TableListener<T> progress, TimeSpan pause, CancellationToken ended)
    {
        using var due = new CancellationTokenSource(Backoff.Jittered(pause), _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(due.Token, ended);
        try
        {
            await WaitUntilAsync(next => next.Segments != progress.Seen?.Segments, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!ended.IsCancellationRequested)
        {
            // The pause is over.
        }
    }

    private async Task CallAsync(Func<TableChange<T>, Task> listener, TableListener<T> progress)
    {
        var change = progress.ChangeTo(Current);
        try
        {
            await listener(change).ConfigureAwait(false);
            progress.OnSucceeded(change);
        }
        catch (Exception e)
        {
            progress.OnFailed(change);
            _logger.ListenerFailed(_reader.Name, e);
        }
    }

    private async Task SignalAsync(CancellationTokenSource change)
    {
        try
        {
            await change.CancelAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _logger.CallbackFailed(_reader.Name, e);
        }
    }

    private QuicksilverException NotLoaded(string advice) =>
        new(QuicksilverErrorCode.Unavailable, $"Table '{_reader.Name}' has not loaded. {Problem}{advice}");
}
