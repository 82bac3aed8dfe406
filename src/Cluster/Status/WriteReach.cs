using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>
/// Says whether a write reaches a node now. The exit code of <c>qs status</c>, the dashboard and the alert QuicksilverDegraded all follow
/// from it. It asks when the node last had everything, so it also finds a loss whose cause has no name.
/// </summary>
internal static class WriteReach
{
    /// <summary>A change of the upstream, an election and a restart take less.</summary>
    private static readonly TimeSpan s_lasting = TimeSpan.FromSeconds(30);

    /// <param name="nodes">All that are known, so that a paused node further upstream can explain a lag.</param>
    public static bool Misses(NodeStatus node, IReadOnlyList<NodeStatus> nodes)
    {
        var condition = node.Condition;
        if (condition is NodeCondition.Stopped or NodeCondition.StorageFailed or NodeCondition.Corrupted
            || (condition == NodeCondition.DiskFull && node.RaftRole != RaftRole.Follower)
            || node.RaftRole == RaftRole.Candidate || node.Restore is not null || node.CannotForward is not null
            || node.Revocation is not null)
        {
            return true;
        }

        var isJoining = condition == NodeCondition.Bootstrapping && node.Cluster.IsNone;
        return (node.Lag ?? node.Uptime) > s_lasting && !isJoining && !IsPlanned(node)
            && !(condition == NodeCondition.Pulling && nodes.Any(other => IsPlanned(other) && node.Path.Contains(other.Node)));
    }

    /// <summary>The lag for people. That of a node which has everything is only the age of its last heartbeat.</summary>
    public static TimeSpan? ShownLag(TimeSpan? lag, long? revisions) => revisions == 0 && lag <= Diagnosis.MaxLag ? TimeSpan.Zero : lag;

    /// <summary>
    /// The revisions that a node lacks; null if that is not known. A replica counts only the revisions that it has heard of, so one
    /// that has not been current for a while is compared with the hub.
    /// </summary>
    public static long? ShownBehind(NodeStatus node, IReadOnlyList<NodeStatus> nodes)
    {
        if (node is not { Role: NodeRole.Replica, Lag: { } lag } || lag <= Diagnosis.MaxLag)
        {
            return node.LagRevisions;
        }

        var hub = nodes.Where(other => other.Role == NodeRole.Hub && other.Position.History == node.Position.History)
            .MaxBy(other => other.Position.Revision.Value);
        if (hub is null)
        {
            return node.LagRevisions is > 0 ? node.LagRevisions : null;
        }

        return Math.Max(node.LagRevisions ?? 0, hub.Position.Revision.Value - node.Position.Revision.Value);
    }

    private static bool IsPlanned(NodeStatus node) => node.IsLagPlanned || node.Steering?.Pause is not null;
}
