using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Finds the replicas that reject the record of a bulk transaction, by what they or their upstreams report.</summary>
internal static class OldReplicas
{
    /// <summary>Most old downstreams that one node reports.</summary>
    public const int MaxListed = 100;

    /// <summary>The status of a node counts before the word of its upstream, which remembers a session for some seconds.</summary>
    /// <returns>For each replica, sentences with its version and the fix.</returns>
    public static IEnumerable<(NodeId Node, RegionName Region, string Text)> Find(IReadOnlyCollection<NodeStatus> nodes)
    {
        var found = nodes.Select(node => node.Node).ToHashSet();
        var running =
            from node in nodes
            where node is { Role: NodeRole.Replica, SupportedFeatureLevel: < FeatureLevels.BulkTransactions }
            select (node.Node, node.Region, Text: $"{node.Node} runs version {node.Version}. Upgrade it.");

        // Those versions name neither themselves nor their level when they pull.
        var pulling =
            from upstream in nodes
            from child in upstream.OldDownstreams ?? []
            where !found.Contains(child.Node)
            select (child.Node, child.Region, Text: child.Gateway.Length > 0
                ? $"{child.Node} runs version 0.7 or older. Upgrade it."
                : $"{child.Node}, an embedded replica that pulls from {upstream.Node}, runs version 0.7 or older. "
                    + "Upgrade the packages of its application, or stop the application.");
        return running.Concat(pulling).DistinctBy(old => old.Node).OrderBy(old => old.Node.Value, StringComparer.Ordinal);
    }

    /// <summary>Below that level an old replica is a normal part of an upgrade. Only hub members know the level.</summary>
    public static IEnumerable<Problem> Diagnose(IReadOnlyList<NodeStatus> nodes) =>
        from old in nodes.Any(node => node.FeatureLevel >= FeatureLevels.BulkTransactions) ? Find(nodes) : []
        select new Problem(
            HealthLevel.Attention, $"{old.Text} That version stops replicating at the first bulk transaction, and then serves old data.",
            null, old.Region, old.Node, "troubleshooting.md#a-replica-needs-an-upgrade") { Kind = ProblemKind.OldReplica };
}
