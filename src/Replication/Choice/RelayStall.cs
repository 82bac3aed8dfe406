using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// Tells early that the neighbour which a replica pulls from receives nothing itself. One that lags and advances is not stalled:
/// its WAN link is full, and more nodes on that link would make it worse. No clock or sockets; not thread-safe.
/// </summary>
internal sealed class RelayStall
{
    /// <summary>What each replica between the hub and this one adds to the age if nothing is written: one long poll.</summary>
    private static readonly TimeSpan PerTier = TimeSpan.FromSeconds(3);

    /// <summary>For the age of the hub member, and for round trips.</summary>
    private static readonly TimeSpan Allowance = TimeSpan.FromSeconds(2);

    /// <summary>When the neighbour last advanced, found an upstream, or was known to be in sync with the hub.</summary>
    private TimeSpan _workedAt;
    private LogPosition _position;
    private int? _tiers;

    /// <summary>A neighbour is linked.</summary>
    public void OnUp(TimeSpan now) => (_workedAt, _position, _tiers) = (now, default, null);

    /// <param name="age">As the neighbour reports it; null if it does not know.</param>
    public void OnHeard(TimeSpan? age, LogPosition position, TimeSpan now)
    {
        if (position != _position)
        {
            (_workedAt, _position) = (now, position);
        }
        else if (now - SourceAge.Known(age) is { } inSyncAt && inSyncAt > _workedAt)
        {
            _workedAt = inSyncAt;
        }
    }

    public void OnDescribed(SourceDescription seen, TimeSpan now)
    {
        OnHeard(seen.Age, seen.Position, now);

        // After an outage of the hub, its age stays old until its first long poll ends.
        var tiers = seen.Path.Length - 1;
        _workedAt = _tiers == 0 && tiers > 0 ? now : _workedAt;
        _tiers = tiers;
    }

    /// <summary>For how long the neighbour has been stalled; null if that is no reason to look for another source.</summary>
    public TimeSpan? Trouble(TimeSpan now) => now - _workedAt >= Allowance + (PerTier * Math.Max(_tiers ?? 1, 1)) ? now - _workedAt : null;
}
