namespace Quicksilver.Testing;

/// <summary>Real time and real timers, with a wall clock that a test sets, and pauses that it skips.</summary>
public sealed class ShiftedTime : TimeProvider
{
    /// <summary>How wrong the wall clock is.</summary>
    public TimeSpan Ahead { get; set; }

    /// <summary>Has passed for both the wall clock and monotonic time.</summary>
    public TimeSpan Skipped { get; set; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead + Skipped;

    public override long GetTimestamp() => base.GetTimestamp() + (long)(Skipped.TotalSeconds * TimestampFrequency);
}
