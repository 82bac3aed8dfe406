using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>The time by which a log ages without writes. One wrong clock must not make all of it old.</summary>
internal sealed class IdleClock(NodeStore store, ILogClock clock, TimeProvider time)
{
    /// <summary>A machine that starts with a wrong clock has this long to set it.</summary>
    public static readonly TimeSpan StartGrace = TimeSpan.FromMinutes(5);

    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>The log time that both the hub and this machine's clock have reached; none while that is not known.</summary>
    public LogTime Now => time.GetElapsedTime(_startedAt) < StartGrace || !clock.IsConfirmed
        ? LogTime.None
        : new(Math.Min(clock.Now.Value, store.Corrections.ToLog(new(time.GetUtcNow().ToUnixTimeMilliseconds())).Value));
}
