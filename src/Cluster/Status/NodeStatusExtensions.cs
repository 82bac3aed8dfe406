using Quicksilver.Client;
using Quicksilver.Contracts;

namespace Quicksilver.Cluster;

/// <summary>What follows from the status of a node.</summary>
internal static class NodeStatusExtensions
{
    /// <summary>How well the node is, by what it says of itself.</summary>
    public static HealthLevel GetLevel(this NodeStatus node)
    {
        ArgumentNullException.ThrowIfNull(node);
        var own = node with { AccessEnds = null, OldDownstreams = null };
        var worst = Diagnosis.OfNodes([own]).Select(problem => problem.Level).DefaultIfEmpty(HealthLevel.Ok).Max();
        return worst == HealthLevel.Ok && node.Condition == NodeCondition.NoLeader ? HealthLevel.Attention : worst;
    }
}
