using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>
/// The clock of a short-lived process: its timestamps and one-shot timers stand still while a <see cref="GatewayLink"/> loads
/// and compiles the code for the first session. On a busy machine that can take longer than a whole deadline. The time of day
/// is not changed. Safe for concurrent use.
/// Invariant: what is awaited during a pause has its time limits on <see cref="Unpaused"/>, or the pause would never end.
/// </summary>
internal sealed class StartClock(TimeProvider time) : TimeProvider
{
    /// <summary>A timer that is nearly due must not spin through a pause.</summary>
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(10);

    private readonly TimeProvider _time = time;

    private readonly Lock _gate = new();
    private int _pauses;
    private long _pausedAt;
    private long _skipped;
    private bool _hasStarted;

    public override long TimestampFrequency => _time.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => _time.LocalTimeZone;

    public static TimeProvider Unpaused(TimeProvider time) => time is StartClock clock ? clock._time : time;

    public override DateTimeOffset GetUtcNow() => _time.GetUtcNow();

    public override long GetTimestamp()
    {
        lock (_gate)
        {
            return (_pauses > 0 ? _pausedAt : _time.GetTimestamp()) - _skipped;
        }
    }

    /// <summary>Stops the clock until the result is disposed. Returns null after the last pause: a reconnect is not a start.</summary>
    public IDisposable? Pause(bool isLast)
    {
        lock (_gate)
        {
            if (_hasStarted)
            {
                return null;
            }

            _hasStarted = isLast;
            if (_pauses++ == 0)
            {
                _pausedAt = _time.GetTimestamp();
            }

            return new Paused(this);
        }
    }

    private void Resume()
    {
        lock (_gate)
        {
            if (--_pauses == 0)
            {
                _skipped += _time.GetTimestamp() - _pausedAt;
            }
        }
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        bool isOver;
        lock (_gate)
        {
            isOver = _hasStarted && _pauses == 0;
        }

        if (isOver)
        {
            return _time.CreateTimer(callback, state, dueTime, period);
        }

        var timer = new PausingTimer(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class Paused(StartClock clock) : IDisposable
    {
        public void Dispose() => clock.Resume();
    }

    /// <summary>Is set again for the rest if it fires too early by the clock.</summary>
    private sealed class PausingTimer : ITimer
    {
        private readonly StartClock _clock;
        private readonly ITimer _timer;

        private readonly Lock _gate = new();
        private long _setAt;
        private TimeSpan _due;

        public PausingTimer(StartClock clock, TimerCallback callback, object? state)
        {
            _clock = clock;
            _timer = clock._time.CreateTimer(_ => Fire(callback, state), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                // A periodic timer is not a time limit.
                (_setAt, _due) = (_clock.GetTimestamp(), period > TimeSpan.Zero ? TimeSpan.Zero : dueTime);
                return _timer.Change(dueTime, period);
            }
        }

        private void Fire(TimerCallback callback, object? state)
        {
            lock (_gate)
            {
                var left = _due - _clock.GetElapsedTime(_setAt);
                if (left > TimeSpan.Zero)
                {
                    _timer.Change(left > MinDelay ? left : MinDelay, Timeout.InfiniteTimeSpan);
                    return;
                }
            }

            callback(state);
        }

        public void Dispose() => _timer.Dispose();

        public ValueTask DisposeAsync() => _timer.DisposeAsync();
    }
}
