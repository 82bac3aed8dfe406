using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Operator;

/// <summary>
/// Selects the problems of <c>qs status</c> with which a release is not ready. Those of other releases' regions do not count, and
/// neither do those that no pod causes, such as a held rollout.
/// </summary>
internal static class ReleaseDiagnosis
{
    /// <summary>Sections of the manual, by which problems are told apart.</summary>
    private static readonly string[] Topics =
    [
        "quicksilverhubdegraded", "quicksilverdisconnected", "quicksilverlaghigh", "quicksilvernodedown", "quicksilvershardcopiesmissing",
        "replication-is-paused-or-pinned", "dismiss-a-restore",
    ];

    public static List<string> Of(IReadOnlyList<NodeSet> sets, IReadOnlyList<NodeStatus> found, IReadOnlyList<StartingNode>? starting)
    {
        var pods = sets.SelectMany(set => set.Wanted).Select(pod => pod.Name).ToHashSet();
        var regions = sets.Select(set => set.Spec.Region).ToHashSet();

        // A hub that a restore has replaced is a problem of its own release alone.
        var replaced = Diagnosis.Replaced(found);
        var nodes = found.Except(replaced).Where(node => node.Role == NodeRole.Hub || pods.Contains(node.Node.Value)).ToList();
        nodes.AddRange(replaced.FindAll(node => pods.Contains(node.Node.Value) && !nodes.Exists(other => other.Node == node.Node)));

        var problems = Diagnosis.Of(nodes, starting).Where(problem => problem.Region is { } region && regions.Contains(region.Value)
            && (problem.Level == HealthLevel.Failed || Topics.Contains(problem.Help?.Split('#')[^1])));
        var missing = pods.Except(nodes.Select(node => node.Node.Value)).Order(StringComparer.Ordinal);
        return
        [
            .. missing.Select(name => $"{name} does not answer the operator."), .. problems.Select(problem => problem.Text),
            .. RestoreRules.LeftBehind(nodes).Select(node => $"{node.Node} does not follow the restored hub yet ({node.State})."),
        ];
    }
}
