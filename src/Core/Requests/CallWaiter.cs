using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace Quicksilver.Core;

/// <summary>
/// Waits for the answer of one call within limits, without allocating. A task, a timer and a linked token for each get would cost more
/// than its messages. Invariant: only a waiter whose answer was taken is used again, so a late answer reaches no other call.
/// </summary>
[SuppressMessage("Reliability", "CA2012", Justification = "The result of the call is taken once, after it has completed.")]
internal sealed class CallWaiter<T> : IValueTaskSource
    where T : class
{
    /// <summary>Gets that are merged have two calls in flight.</summary>
    private static readonly CallWaiter<T>?[] s_free = new CallWaiter<T>?[4];

    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly Action _onAnswered;
    private readonly Lock _gate = new();
    private ManualResetValueTaskSourceCore<bool> _woken;
    private ValueTask<T> _call;

    // Under _gate. A wake-up may be left from an earlier wait, so it only makes the waiter check its conditions again.
    private bool _isAnswered;
    private bool _isAbandoned;
    private bool _isAsleep;
    private bool _hasWakeUp;

    private CallWaiter(TimeProvider time)
    {
        using var suppressed = ExecutionContext.SuppressFlow();
        _time = time;
        _timer = time.CreateTimer(Wake, this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _onAnswered = OnAnswered;
    }

    /// <summary>The caller must end with <see cref="TakeAsync"/>.</summary>
    public static CallWaiter<T> For(ValueTask<T> call, TimeProvider time)
    {
        CallWaiter<T>? waiter = null;
        for (var i = 0; i < s_free.Length && waiter is null && time == TimeProvider.System; i++)
        {
            waiter = Interlocked.Exchange(ref s_free[i], null);
        }

        waiter ??= new(time);
        (waiter._call, waiter._isAnswered) = (call, false);
        call.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(waiter._onAnswered);
        return waiter;
    }

    /// <summary>Returns when the call has ended, the time is over, or a token is cancelled. True if the call has ended.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<bool> WaitAsync(TimeSpan limit, CancellationToken lost, CancellationToken caller)
    {
        var deadline = new Deadline(_time, limit);
        var (onLost, onCancelled) = (lost.UnsafeRegister(Wake, this), caller.UnsafeRegister(Wake, this));
        for (var left = limit; left > TimeSpan.Zero; left = deadline.Left)
        {
            if (Volatile.Read(ref _isAnswered) || lost.IsCancellationRequested || caller.IsCancellationRequested)
            {
                break;
            }

            // A timer counts whole milliseconds.
            _timer.Change(TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)), Timeout.InfiniteTimeSpan);
            await SleepAsync().ConfigureAwait(false);
        }

        onLost.Unregister();
        onCancelled.Unregister();
        return Volatile.Read(ref _isAnswered);
    }

    /// <summary>
    /// Returns the answer, or throws what the call has thrown. Throws <see cref="TimeoutException"/> with the cause if there is no answer,
    /// and <see cref="OperationCanceledException"/> if the caller has cancelled.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<T> TakeAsync(LinkSession session, TimeSpan limit, CancellationToken caller)
    {
        await WaitAsync(limit, session.Lost, caller).ConfigureAwait(false);
        lock (_gate)
        {
            _isAbandoned = !_isAnswered;
        }

        if (_isAbandoned)
        {
            _timer.Dispose();
            throw caller.IsCancellationRequested ? new TaskCanceledException(null, null, caller) : Unanswered(session);
        }

        var call = _call;
        Release();
        return await call.ConfigureAwait(false);
    }

    public void GetResult(short token) => _woken.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _woken.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _woken.OnCompleted(continuation, state, token, flags);

    private static TimeoutException Unanswered(LinkSession session) =>
        new(session.Lost.IsCancellationRequested ? $"the connection to {session.Gateway} was lost" : "the call timed out");

    private static void Wake(object? state)
    {
        var waiter = (CallWaiter<T>)state!;
        lock (waiter._gate)
        {
            if (!waiter._isAsleep)
            {
                waiter._hasWakeUp = true;
                return;
            }

            waiter._isAsleep = false;
        }

        waiter._woken.SetResult(true);
    }

    private ValueTask SleepAsync()
    {
        lock (_gate)
        {
            if (_hasWakeUp)
            {
                _hasWakeUp = false;
                return default;
            }

            _woken.Reset();
            _isAsleep = true;
            return new(this, _woken.Version);
        }
    }

    private void OnAnswered()
    {
        lock (_gate)
        {
            _isAnswered = true;
            if (_isAbandoned)
            {
                _call.AsTask().ObserveException();
            }
        }

        Wake(this);
    }

    /// <summary>The timer of a free waiter stays set: it is cheaper to let it wake nobody.</summary>
    private void Release()
    {
        _call = default;
        for (var i = 0; i < s_free.Length && _time == TimeProvider.System; i++)
        {
            if (Interlocked.CompareExchange(ref s_free[i], this, null) is null)
            {
                return;
            }
        }

        _timer.Dispose();
    }
}
