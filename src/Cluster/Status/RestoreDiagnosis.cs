using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Says what is wrong with nodes that have only heard of a restore.</summary>
internal static class RestoreDiagnosis
{
    /// <summary>One problem for each restore that nodes have heard of, unless the restored hub is among the nodes.</summary>
    public static IEnumerable<Problem> Of(IReadOnlyList<NodeStatus> nodes)
    {
        foreach (var group in nodes.Where(node => IsWaiting(node, nodes)).GroupBy(node => node.Restore!.History))
        {
            // Hub members name who told them; most replicas have heard it from the hub.
            var fenced = group.OrderBy(node => node.Role != NodeRole.Hub).ThenBy(node => node.Node.Value, StringComparer.Ordinal).ToList();
            var reports = fenced.Where(node => node.Role == fenced[0].Role).Select(node => node.Restore!.Report).Distinct();
            var names = fenced.Count > 5 ? $"{string.Join(", ", fenced.Take(5).Select(node => node.Node))} and {fenced.Count - 5} more"
                : string.Join(", ", fenced.Select(node => node.Node));
            var heard = fenced[0].Restore!;
            yield return new(
                HealthLevel.Failed,
                $"Writes fail at {names}: {string.Join("; ", reports)}. Reads are served, except linearizable ones. {heard.Advice}.",
                heard.Command, fenced[0].Region, fenced[0].Node, "maintenance.md#dismiss-a-restore")
            {
                Kind = ProblemKind.RestoreAnnounced,
            };
        }
    }

    /// <summary>For a hub member beside the nodes of a restore. Only the operator knows which of the two is meant to continue.</summary>
    public static Problem OfReplaced(NodeStatus member, IReadOnlyList<NodeStatus> nodes)
    {
        var restored = nodes.Where(node => node.Cluster == member.Cluster && node.Position.History.Replaces(member.Position.History))
            .OrderBy(node => node.Role != NodeRole.Hub).First();
        return new(
            HealthLevel.Failed,
            $"{member.Node} at {member.Gateway} has the data from before the hub was restored; {restored.Node} at {restored.Gateway} has "
            + "that of the restore. Only one of them can continue. If the restore was a test or a mistake, stop the restored hub and run "
            + $"'qs hub dismiss-restore {restored.Position.History}'. If it replaces this hub, stop {member.Node} at {member.Gateway} "
            + "and move its data directory away: its later writes are not in the restore.",
            null, member.Region, member.Node, "maintenance.md#dismiss-a-restore") { Kind = ProblemKind.BeforeRestore };
    }

    /// <summary>True if a node has heard of a restore whose hub is not among the nodes.</summary>
    public static bool IsWaiting(NodeStatus node, IReadOnlyList<NodeStatus> nodes) =>
        node.Restore is { } heard && !nodes.Any(other => other.Role == NodeRole.Hub && other.Position.History == heard.History);

    /// <summary>True if a hub member has dismissed the restore that a node has the data of.</summary>
    public static bool HasDismissedData(NodeStatus node, IReadOnlyList<NodeStatus> nodes) => node.Role != NodeRole.Hub
        && nodes.Any(other => other.Role == NodeRole.Hub && other.DismissedRestores?.Contains(node.Position.History) == true);
}
