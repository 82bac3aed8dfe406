using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Log time on a hub member. It begins with the wall clock, and from there goes by monotonic time: a wall clock that is set ahead
/// must not make every operation id too old at once, and one that is set back must not let time stand still, because ids could not be
/// told apart then from those that were forgotten. It is never behind what the log says.
/// Where this member leads and its wall clock is ahead, log time follows by a twentieth of the time that passes. Those who do not lead
/// do not: they would teach clients a time that the leader does not know yet.
/// In a hub of several members, the wall clock is that of a majority as soon as it is known (<see cref="ClockWatch"/>).
/// After <see cref="TimeCorrections"/>, log time keeps their offset to the wall clock.
/// </summary>
/// <param name="isLeading">Whether this member leads now.</param>
internal sealed class HubLogClock(NodeStore store, Func<bool> isLeading, TimeProvider time) : ILogClock
{
    private const int FollowsBy = 20;

    /// <summary>A start that was closer to the majority's clock is not corrected.</summary>
    private static readonly TimeSpan Close = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private LogTime _anchor;
    private long _anchoredAt;
    private TimeSpan _followed;
    private long _followedAt;

    // The wall clock of a majority at a timestamp; null for this member's own.
    private (LogTime Wall, long At)? _majority;

    // The skew when this member began to stamp the entries of a term.
    private (Term Term, LogTime Wall, TimeSpan Skew)? _termStart;
    private Trust _trust;
    private long _skewedUntil;
    private TimeSpan? _offset;

    /// <summary>What the time at which this clock started rests on.</summary>
    private enum Trust
    {
        OwnClock,

        /// <summary>A majority has reached it, but it may be too early.</summary>
        LowerBound,
        Majority,
    }

    public LogTime Now
    {
        get
        {
            lock (_gate)
            {
                var now = time.GetTimestamp();
                var wall = Wall(now).Add(Offset);
                var log = store.Progress.LogTime;
                if (_anchor == LogTime.None)
                {
                    return Anchor(wall > log ? wall : log, now);
                }

                Follow(wall, now);
                var running = Running(now);
                return log > running ? Anchor(log, now) : running;
            }
        }
    }

    /// <summary>How long this member has had no leader; null where it does not know what was committed before it started.</summary>
    public Func<TimeSpan?> Leaderless { get; init; } = static () => TimeSpan.Zero;

    /// <summary>How long ago this member had applied all that it knew to be committed; zero while it keeps up.</summary>
    public Func<TimeSpan> Lateness { get; init; } = static () => TimeSpan.Zero;

    /// <inheritdoc/>
    public TimeSpan? Age => Leaderless() is { } leaderless ? TimeSpan.FromTicks(Math.Max(leaderless.Ticks, Lateness().Ticks)) : null;

    /// <inheritdoc/>
    public LogTime SkewedUntil
    {
        get => new(Volatile.Read(ref _skewedUntil));
        internal set => Volatile.Write(ref _skewedUntil, value.Value);
    }

    bool ILogClock.IsConfirmed => _trust != Trust.OwnClock;

    /// <summary>As of the last <see cref="TakeCorrections"/>. Until the next one, log time only does not follow the wall clock.</summary>
    private TimeSpan Offset => _offset ??= store.Corrections.Offset;

    internal Func<Term> CurrentTerm { get; init; } = static () => default;

    /// <summary>Known only to the leader, for its own term, and only while the skew is as it was at the start of that.</summary>
    public TimeSpan? SkewAt(LogTime wall)
    {
        lock (_gate)
        {
            TakeCorrections();
            if (_termStart is not var (term, since, skew) || wall < since || !ClockSkew.IsTooLarge(skew))
            {
                return null;
            }

            return isLeading() && term == CurrentTerm() && (Measure().Skew - skew).Duration() <= Close ? skew : null;
        }
    }

    /// <summary>Before this member stamps the first entry of its term.</summary>
    internal void BeginTerm()
    {
        lock (_gate)
        {
            var (wall, skew) = Measure();
            _termStart = (CurrentTerm(), wall, skew);
        }
    }

    /// <summary>The wall clock, and how far the hub's time is ahead of it.</summary>
    internal (LogTime Wall, TimeSpan Skew) Measure()
    {
        lock (_gate)
        {
            var wall = Wall(time.GetTimestamp());
            return (wall, TimeSpan.FromMilliseconds(Now.Value - wall.Value) - Offset);
        }
    }

    /// <summary>
    /// Reads the corrections, and returns their offset. Members that restarted while log time was ahead continued from their last entry,
    /// so their times differ. After a new correction, the next <see cref="Hear"/> sets this clock as after a start.
    /// </summary>
    internal TimeSpan TakeCorrections()
    {
        lock (_gate)
        {
            var before = Offset;
            _offset = store.Corrections.Offset;
            _trust = Offset != before && Measure().Skew.Duration() > Close ? Trust.OwnClock : _trust;
            return Offset;
        }
    }

    private LogTime Wall(long now) => _majority is var (heard, at) ? heard.Add(time.GetElapsedTime(at, now)) : OwnWall;

    private LogTime OwnWall => new(time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>From now on this member's wall clock counts: it is the only one.</summary>
    internal void TrustOwnClock()
    {
        lock (_gate)
        {
            (_majority, _trust) = (null, Trust.Majority);
        }
    }

    /// <summary>
    /// Follows the majority's clock from now on, and corrects the start by it. That may turn <see cref="Now"/> back once, but never behind the log.
    /// It takes the lower bound, because keys must not expire early.
    /// </summary>
    internal void Hear(MajorityClock majority)
    {
        lock (_gate)
        {
            var running = Now;
            var (now, wall, log) = (time.GetTimestamp(), OwnWall.Add(majority.AtLeast), store.Progress.LogTime);
            _majority = (wall, now);
            wall = wall.Add(Offset);
            var isTooLate = _trust == Trust.OwnClock && running > wall.Add(Close);
            var isTooEarly = _trust != Trust.Majority && running.Add(Close) < wall;
            if (isTooLate || isTooEarly)
            {
                Anchor(wall > log ? wall : log, now);
            }

            _trust = majority.IsConclusive || _trust == Trust.Majority ? Trust.Majority : Trust.LowerBound;
        }
    }

    private LogTime Running(long now) => _anchor.Add(time.GetElapsedTime(_anchoredAt, now) + _followed);

    private LogTime Anchor(LogTime at, long now)
    {
        (_anchor, _anchoredAt, _followed, _followedAt) = (at, now, TimeSpan.Zero, now);
        return at;
    }

    private void Follow(LogTime wall, long now)
    {
        var behind = TimeSpan.FromMilliseconds(wall.Value - Running(now).Value);
        if (behind > TimeSpan.Zero && isLeading())
        {
            var most = time.GetElapsedTime(_followedAt, now) / FollowsBy;
            _followed += most < behind ? most : behind;
        }

        _followedAt = now;
    }
}
