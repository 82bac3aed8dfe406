using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// Tells early that the hub member which a replica pulls from has no leader or has fallen silent, and whether another source is better then. It only
/// gives a reason to look: a source is left if another one was seen to work. No clock or sockets; not thread-safe.
/// </summary>
internal sealed class SourcePulse
{
    /// <summary>A source that has sent nothing for this long is asked how it is.</summary>
    public static readonly TimeSpan AskAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>A member that has had no leader for this long is in trouble.</summary>
    public static readonly TimeSpan MaxLeaderless = TimeSpan.FromSeconds(1.5);

    /// <summary>The least time that an answer may take.</summary>
    public static readonly TimeSpan MinPatience = TimeSpan.FromSeconds(1);

    /// <summary>Another source is better only if it has heard of a leader at least this much later.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(750);

    /// <summary>A source that sent no page for longer sends a snapshot, behind which an answer can wait for seconds.</summary>
    private static readonly TimeSpan PagesEvery = TimeSpan.FromSeconds(5);

    /// <summary>If the next source is silent this soon after a failover, the cause is the link or the machine of this node.</summary>
    private static readonly TimeSpan RelapseWithin = TimeSpan.FromSeconds(15);

    private TimeSpan _heardAt;
    private TimeSpan? _pageAt;
    private TimeSpan? _askedAt;
    private TimeSpan _age;
    private TimeSpan _roundTrip;
    private TimeSpan? _leftSilentAt;
    private int _relapses;

    /// <summary>A source is linked.</summary>
    public void OnUp(TimeSpan now) => (_heardAt, _pageAt, _askedAt, _age, _roundTrip) = (now, null, null, default, default);

    /// <param name="age">As the source reports it; null if it does not know.</param>
    public void OnPage(TimeSpan? age, TimeSpan now)
    {
        _pageAt = now;
        Hear(age, now);
    }

    /// <summary>True if the source is to be asked now; <see cref="OnAnswer"/> or <see cref="OnNoAnswer"/> follows.</summary>
    /// <param name="isUrgent">Also if it has just sent something.</param>
    public bool TryAsk(TimeSpan now, bool isUrgent = false)
    {
        if (_askedAt is not null || (!isUrgent && now - _heardAt < AskAfter))
        {
            return false;
        }

        _askedAt = now;
        return true;
    }

    /// <inheritdoc cref="OnPage"/>
    public void OnAnswer(TimeSpan? age, TimeSpan now)
    {
        // Follows a slow answer at once, and forgets it by 10 % with each later one.
        _roundTrip = Max(now - (_askedAt ?? now), _roundTrip * 0.9);
        _askedAt = null;
        Hear(age, now);
    }

    /// <summary>The call has failed. Whether the link is lost is for its heartbeat to say.</summary>
    public void OnNoAnswer(TimeSpan now) => (_askedAt, _heardAt) = (null, now);

    // A member that does not know its age has just started. It is left if it stays so, as a stale source.
    private void Hear(TimeSpan? age, TimeSpan now) => (_heardAt, _age) = (now, SourceAge.Known(age) ?? TimeSpan.Zero);

    /// <summary>For how long the source has had no leader, or has not answered; null if that is no reason to look for another.</summary>
    public TimeSpan? Trouble(TimeSpan now) => _age >= MaxLeaderless ? _age : Silence(now);

    private TimeSpan? Silence(TimeSpan now)
    {
        if (_askedAt is not { } askedAt || !(askedAt - _pageAt < PagesEvery))
        {
            return null;
        }

        var silence = now - Max(askedAt, _heardAt);
        return silence >= Max(MinPatience * (1 << Relapses(now)), 3 * _roundTrip) ? silence : null;
    }

    private int Relapses(TimeSpan now) => now - _leftSilentAt < RelapseWithin ? _relapses : 0;

    /// <summary>True if the source is in trouble, and another one has been in sync with a leader since that began.</summary>
    public bool IsWorseThan(SourceDescription other, NodeId self, TimeSpan now) => WasInSyncDuring(Trouble(now), other, self);

    /// <param name="trouble">For how long the current source has been in trouble; null if it is not.</param>
    public static bool WasInSyncDuring(TimeSpan? trouble, SourceDescription other, NodeId self) =>
        !other.Path.Contains(self) && SourceAge.Known(other.Age) + Margin <= trouble;

    /// <summary>The source is left because of its trouble.</summary>
    public void OnLeft(TimeSpan now)
    {
        if (_age < MaxLeaderless)
        {
            (_relapses, _leftSilentAt) = (Math.Min(Relapses(now) + 1, 3), now);
        }
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
