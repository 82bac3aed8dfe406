using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// Decides when a replica leaves its relay for the standby: the next source, to which it keeps a second connection. That is when the
/// standby has a revision that the relay does not deliver, whatever the cause. No clock or sockets; not thread-safe.
/// </summary>
internal sealed class StandbyRace(NodeId self, NodeId relay)
{
    /// <summary>The relay's time is counted in these, so that a pause of this process takes only one of them.</summary>
    public static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    private const int Steps = 3;

    private bool _hasPulledFromRelay;
    private LogPosition? _laggingAt;
    private int _stepsLeft;

    /// <summary>True while the relay has time left to advance.</summary>
    public bool IsRunning => _laggingAt is not null;

    /// <summary>True if the relay has lost already.</summary>
    /// <param name="position">What the relay has said last.</param>
    /// <param name="cluster">That of this replica's data.</param>
    public bool OnDescribed(SourceDescription standby, LogPosition position, ClusterUuid cluster)
    {
        // A relay that lacks many bytes may have a slow WAN link, and a second pull would make that worse.
        var isAhead = !cluster.IsNone && standby.Cluster == cluster && standby.Position.History == position.History
            && standby.Position.Revision > position.Revision && !standby.IsFarAhead && !standby.Path.Contains(self);
        var pullsFromRelay = standby.Path.Contains(relay);
        _hasPulledFromRelay |= pullsFromRelay;
        (_laggingAt, _stepsLeft) = (isAhead ? position : null, Steps);

        // A standby that has left the relay has given it its time.
        return isAhead && _hasPulledFromRelay && !pullsFromRelay;
    }

    /// <summary>A <see cref="Step"/> has passed. True if the relay has lost.</summary>
    public bool OnStep(LogPosition position)
    {
        _laggingAt = position == _laggingAt ? position : null;
        return IsRunning && --_stepsLeft == 0;
    }
}
