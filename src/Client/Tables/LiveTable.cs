using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Primitives;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A table that its caller owns. After its disposal it keeps its last state, and follows no more changes.</summary>
public sealed class LiveTable<T> : ITable<T>, ITableStatus, IAsyncDisposable, IDisposable
{
    /// <summary>Null over a keyspace that the application has implemented.</summary>
    private readonly QuicksilverClient? _client;
    private readonly TableOptions<T> _options;
    private readonly TableFollower<T> _follower;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    // Neither source is disposed: listeners may use their tokens later, and they have no timers.
    private readonly CancellationTokenSource _stop = new();
    private CancellationTokenSource _nextChange = new();

    // Invariant: the state is written before these signals are replaced. A reader that takes a signal first misses no state.
    private volatile TableState<T>? _state;
    private TaskCompletionSource _nextState = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _loop = Task.CompletedTask;

    private LiveTable(IKeyspace keyspace, QuicksilverClient? client, TableOptions<T> options)
    {
        (_client, _options) = (client, options);
        _time = client?.Requests.Time ?? TimeProvider.System;
        _logger = client?.Loggers.CreateLogger(TableLog.Category) ?? NullLogger.Instance;
        _follower = new(keyspace, options, Publish, _time, _logger);
    }

    /// <inheritdoc/>
    public TableState<T> Current => _state ?? throw NotLoaded("");

    /// <inheritdoc/>
    public bool IsLoaded => _state is not null;

    /// <inheritdoc/>
    public string? Problem => _follower.Problem;

    string ITableStatus.Name => _follower.Name;

    Revision ITableStatus.Revision => _state?.Revision ?? Revision.None;

    int ITableStatus.Count => _state?.Count ?? 0;

    int ITableStatus.InvalidCount => _state?.Invalid.Count ?? 0;

    /// <inheritdoc/>
    public ValueTask<TableState<T>> WaitForAsync(Revision revision = default, CancellationToken cancellation = default)
    {
        // After a restore, the revision of a new write can be lower than that of the table's old state.
        var history = revision == Revision.None ? default : _client?.SessionState.History ?? default;
        return WaitUntilAsync(state => state.Revision >= revision && !history.Replaces(state.Position.History), cancellation);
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
        var (subscription, progress) = (new Subscription(), new TableListener<T>(_state));
        _ = RunDetached(() => NotifyAsync(listener, progress, subscription.Ended));
        return subscription;
    }

    /// <inheritdoc/>
    public IChangeToken GetChangeToken() => new CancellationChangeToken(Volatile.Read(ref _nextChange).Token);

    /// <summary>Stops following. Calls of <see cref="WaitForAsync"/> that still wait throw <see cref="ObjectDisposedException"/>.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    internal static LiveTable<T> Start(IKeyspace keyspace, TableOptions<T> options)
    {
        var client = (keyspace as IClientKeyspace)?.Client;
        var table = new LiveTable<T>(client?.ForTables.Keyspace(keyspace.Name.Value) ?? keyspace, client, options.Copy());
        client?.Requests.Instruments?.Add(table);
        table._loop = RunDetached(table.RunAsync);
        return table;
    }

    /// <summary>Waits for the first load while that makes progress, unless the table is optional.</summary>
    internal async Task WaitForStartAsync(CancellationToken cancellation)
    {
        if (_options.Optional || _client is { HasNoCluster: true })
        {
            return;
        }

        Task ended = Task.WhenAny(Volatile.Read(ref _nextState).Task, _follower.Refused);
        for (var left = _options.StartTimeout; !IsLoaded && !ended.IsCompleted && left > TimeSpan.Zero;)
        {
            await ended.WaitAsync(left, _time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            left = _options.StartTimeout - _follower.SinceProgress;
        }

        if (!IsLoaded)
        {
            throw NotLoaded(ended.IsCompleted ? "" : " To wait longer, raise its StartTimeout; to start without it, set Optional.");
        }
    }

    /// <summary>The work outlives the scopes, the trace and the grain of its caller.</summary>
    private static Task RunDetached(Func<Task> work)
    {
        using var suppressed = ExecutionContext.SuppressFlow();
        return Task.Run(work);
    }

    private async Task RunAsync()
    {
        await _follower.RunAsync(_stop.Token).ConfigureAwait(false);
        _client?.Requests.Instruments?.Remove(this);
        _nextState.SetCanceled(CancellationToken.None);
    }

    private void Publish(TableState<T> state)
    {
        var isChange = state.Segments != _state?.Segments;
        _state = state;
        if (isChange)
        {
            _ = SignalAsync(Interlocked.Exchange(ref _nextChange, new()));
        }

        Interlocked.Exchange(ref _nextState, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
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
                await WaitForCallAsync(progress, ended).ConfigureAwait(false);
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
    private async ValueTask WaitForCallAsync(TableListener<T> progress, CancellationToken ended)
    {
        using var due = progress.RetryAfter is { } pause ? new CancellationTokenSource(Backoff.Jittered(pause), _time) : null;
        using var either = due is null ? null : CancellationTokenSource.CreateLinkedTokenSource(due.Token, ended);
        try
        {
            await WaitUntilAsync(next => next.Segments != progress.Seen?.Segments, either?.Token ?? ended).ConfigureAwait(false);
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
            _logger.ListenerFailed(_follower.Name, e);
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
            _logger.CallbackFailed(_follower.Name, e);
        }
    }

    private QuicksilverException NotLoaded(string advice) =>
        new(QuicksilverErrorCode.Unavailable, $"Table '{_follower.Name}' has not loaded. {Problem}{advice}");

    private sealed class Subscription : IDisposable
    {
        private readonly CancellationTokenSource _ended = new();

        public CancellationToken Ended => _ended.Token;

        public void Dispose() => _ended.Cancel();
    }
}
