using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>What follows from the status of a node, also of one of an older build.</summary>
public static class NodeStatusExtensions
{
    /// <summary>What the node is doing. An older one only says it in a sentence.</summary>
    public static NodeCondition GetCondition(this NodeStatus node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Condition != NodeCondition.Unspecified
            ? node.Condition
            : Enum.Parse<NodeCondition>(KnownTexts.ConditionOf(node.State) ?? nameof(NodeCondition.Unspecified));
    }

    /// <summary>How well the node is, by what it says of itself.</summary>
    public static HealthLevel GetLevel(this NodeStatus node)
    {
        ArgumentNullException.ThrowIfNull(node);
        var worst = Diagnosis.OfNodes([node with { AccessEnds = null }]).Select(problem => problem.Level).DefaultIfEmpty(HealthLevel.Ok).Max();
        return worst == HealthLevel.Ok && node.GetCondition() == NodeCondition.NoLeader ? HealthLevel.Attention : worst;
    }
}
