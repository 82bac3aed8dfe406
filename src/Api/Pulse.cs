using System.Threading.Tasks.Sources;
using Microsoft.AspNetCore.Http;

namespace Quicksilver.Api;

/// <summary>Signs of life in a stream that has nothing to tell.</summary>
internal static class Pulse
{
    /// <summary>Proxies end a response that is silent for long, and a client that is gone is found out only by writing to it.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(15);

    /// <summary>Credentials are checked at each pulse, and a stream must end within 5 s of their expiry or removal.</summary>
    public static readonly TimeSpan PeriodWithCredentials = TimeSpan.FromSeconds(4);

    public static TimeSpan PeriodFor(HttpRequest request) =>
        request.Headers.Authorization.Count > 0 || request.Query.ContainsKey("ticket") ? PeriodWithCredentials : Period;

    /// <summary>
    /// The events of a stream, and null after each period without one. Unlike other enumerators, this one may be disposed
    /// while it waits. It ends by <paramref name="cancellation"/> only, not by a token of the enumeration.
    /// </summary>
    public static IAsyncEnumerable<T?> OfAsync<T>(
        IAsyncEnumerable<T> stream, TimeSpan period, TimeProvider time, CancellationToken cancellation)
        where T : class => new Pulsed<T>(stream, period, time, cancellation);

    private sealed class Pulsed<T>(IAsyncEnumerable<T> stream, TimeSpan period, TimeProvider time, CancellationToken cancellation)
        : IAsyncEnumerable<T?>
        where T : class
    {
        public IAsyncEnumerator<T?> GetAsyncEnumerator(CancellationToken cancellationToken = default)
        {
            var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            return new Enumerator<T>(stream.GetAsyncEnumerator(stop.Token), stop, period, time);
        }
    }

    /// <summary>Not an iterator, whose wait with a time limit would allocate two tasks and a timer for each event of each watch.</summary>
    private sealed class Enumerator<T>(IAsyncEnumerator<T> events, CancellationTokenSource stop, TimeSpan period, TimeProvider time)
        : IAsyncEnumerator<T?>, IValueTaskSource<bool>
        where T : class
    {
        /// <summary>A timer can fire a little before the clock says so.</summary>
        private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(20);

        private readonly Lock _gate = new();

        /// <summary>The stream's move, from its start until its result is taken.</summary>
        private ValueTask<bool>? _move;
        private Action? _onMoved;
        private bool _hasMoved;

        /// <summary>The caller's wait: true for a move, false for silence.</summary>
        private ManualResetValueTaskSourceCore<bool> _wait;
        private long? _waitingSince;

        private ITimer? _timer;
        private bool _isTimerSet;
        private TaskCompletionSource? _disposing;

        public T? Current { get; private set; }

        public ValueTask<bool> MoveNextAsync()
        {
            Current = null;
            if (_move is null)
            {
#pragma warning disable CA2012 // Its result is taken once, after it has completed.
                var move = events.MoveNextAsync();
#pragma warning restore CA2012
                (_move, _hasMoved) = (move, move.IsCompleted);
                if (!_hasMoved)
                {
                    move.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(_onMoved ??= OnMoved);
                }
            }

            lock (_gate)
            {
                if (!_hasMoved)
                {
                    _wait.Reset();
                    _waitingSince = time.GetTimestamp();
                    if (!_isTimerSet)
                    {
                        SetTimer(period);
                    }

                    return new(this, _wait.Version);
                }
            }

            return new(Take());
        }

        public bool GetResult(short token)
        {
            if (_wait.GetResult(token))
            {
                return Take();
            }

            stop.Token.ThrowIfCancellationRequested();
            return true;
        }

        public ValueTaskSourceStatus GetStatus(short token) => _wait.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _wait.OnCompleted(continuation, state, token, flags);

        public async ValueTask DisposeAsync()
        {
            lock (_gate)
            {
                _timer?.Dispose();
                _waitingSince = null;
                _disposing = _move is null || _hasMoved ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            // A stream may not be disposed while it looks for its next event.
            await stop.CancelAsync().ConfigureAwait(false);
            await (_disposing?.Task ?? Task.CompletedTask).ConfigureAwait(false);
            await (_move?.AsTask() ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await events.DisposeAsync().ConfigureAwait(false);
            stop.Dispose();
        }

        private bool Take()
        {
            stop.Token.ThrowIfCancellationRequested();
            var move = _move!.Value;
            _move = null;
            Current = move.GetAwaiter().GetResult() ? events.Current : null;
            return Current is not null;
        }

        private void OnMoved()
        {
            lock (_gate)
            {
                _hasMoved = true;
                _disposing?.SetResult();
                if (_waitingSince is null)
                {
                    return;
                }

                _waitingSince = null;
            }

            _wait.SetResult(true);
        }

        /// <summary>An event does not move the timer: when it fires, it is set for what is left of the period.</summary>
        private void OnTimer()
        {
            lock (_gate)
            {
                _isTimerSet = false;
                if (_waitingSince is not { } since)
                {
                    return;
                }

                if (period - time.GetElapsedTime(since) is var left && left > Tolerance)
                {
                    SetTimer(left);
                    return;
                }

                _waitingSince = null;
            }

            _wait.SetResult(false);
        }

        private void SetTimer(TimeSpan due)
        {
            var never = Timeout.InfiniteTimeSpan;
            _timer ??= time.CreateTimer(static self => ((Enumerator<T>)self!).OnTimer(), this, never, never);
            _timer.Change(due, never);
            _isTimerSet = true;
        }
    }
}
