using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Tells a member that cannot reach its leader from one that is still connecting to a new one. Safe for concurrent use.</summary>
internal sealed class LeaderLinkWatch(TimeProvider time)
{
    /// <summary>Longer than an election takes, and than it takes to connect to a new leader.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private NodeId? _leader;
    private long _since;

    /// <summary>Returns its argument if that was the same in all calls for <see cref="Patience"/>; else null.</summary>
    /// <param name="unreachable">The leader, if this member has one and no link to it.</param>
    public NodeId? Observe(NodeId? unreachable)
    {
        lock (_gate)
        {
            if (unreachable != _leader)
            {
                (_leader, _since) = (unreachable, time.GetTimestamp());
            }

            return time.GetElapsedTime(_since) > Patience ? _leader : null;
        }
    }
}
