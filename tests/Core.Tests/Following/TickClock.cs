namespace Quicksilver.Core.Tests;

/// <summary>
/// The clock of a <see cref="FollowerSimulation"/>. A delay runs one tick and is over, and a token source is cancelled after a minute.
/// Both ignore the time that was asked for, because its jitter has no seed.
/// </summary>
/// <param name="onDelay">Runs the tick.</param>
internal sealed class TickClock(Action onDelay) : TimeProvider
{
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    private readonly List<Alarm> _alarms = [];

    public TimeSpan Now { get; private set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Now.Ticks;

    public void Advance()
    {
        Now += Tick;
        _alarms.FindAll(alarm => alarm.At == Now).ForEach(alarm => alarm.Ring());
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(_alarms, Now + TimeSpan.FromMinutes(1), () => callback(state));
        if (state is CancellationTokenSource)
        {
            _alarms.Add(alarm);
        }
        else
        {
            onDelay();
            alarm.Ring();
        }

        return alarm;
    }

    private sealed record Alarm(List<Alarm> All, TimeSpan At, Action Ring) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => All.Remove(this);

        public ValueTask DisposeAsync() => throw new NotSupportedException();
    }
}
