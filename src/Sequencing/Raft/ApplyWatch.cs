using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>How late a member is that hears from its leader: by looks at its log, one after the other.</summary>
internal sealed class ApplyWatch(TimeProvider time)
{
    /// <summary>Looks that are remembered: a minute of them. A member that is later than that seems up to twice as late.</summary>
    private const int MaxLooks = 240;

    // What was committed at each look, until it is applied.
    private readonly Queue<(LogIndex Committed, long At)> _looks = new();
    private long _levelAt = time.GetTimestamp();
    private volatile bool _isLate;

    /// <summary>How long ago this member had applied all that it knew to be committed; zero while that takes it less than the time between two looks. Any thread may ask.</summary>
    public TimeSpan Lateness => _isLate ? time.GetElapsedTime(Volatile.Read(ref _levelAt)) : TimeSpan.Zero;

    /// <param name="isStalled">The disk has been at work on one write since the last look: meanwhile the member does not hear what else is committed.</param>
    public void Look(LogIndex committed, LogIndex applied, bool isStalled)
    {
        while (_looks.TryPeek(out var look) && look.Committed <= applied)
        {
            Volatile.Write(ref _levelAt, _looks.Dequeue().At);
        }

        _isLate = isStalled || _looks.Count > 0;
        if (!isStalled && _looks.Count < MaxLooks)
        {
            _looks.Enqueue((committed, time.GetTimestamp()));
        }
    }
}
