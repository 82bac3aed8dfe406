using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>Decides which backups the regions can follow, and whether they have followed a restore. It does no I/O.</summary>
internal static class RestoreRules
{
    public const string NoNodes = "-";

    private const int MaxNames = 10;

    /// <summary>The highest revision of each cluster and history, as one argument: <c>CLUSTER/HISTORY/REVISION</c>, with commas between them.</summary>
    public static string NewestNodes(IEnumerable<NodeStatus> nodes) => string.Join(
        ',',
        nodes.Where(node => !node.Cluster.IsNone).GroupBy(node => (node.Cluster, node.Position.History))
            .Select(same => $"{same.Key.Cluster}/{same.Key.History}/{same.Max(node => node.Position.Revision.Value)}")
            .Order(StringComparer.Ordinal).DefaultIfEmpty(NoNodes));

    /// <summary>
    /// The IDs of the clusters whose data the regions have. A hub counts only if regions pull from it, because one that has lost all its
    /// volumes starts as a new cluster, and then needs the backup of the old one.
    /// </summary>
    public static List<string> ClustersOfRegions(IEnumerable<NodeStatus> nodes) =>
    [
        .. nodes.Where(node => node.Role == NodeRole.Replica || node.Children.Any(child => child.Gateway.Length > 0))
            .Where(node => !node.Cluster.IsNone).Select(node => node.Cluster.ToString()).Distinct(),
    ];

    /// <summary>The replicas that have other data than a restored hub among these nodes. They may well be ready.</summary>
    public static IEnumerable<NodeStatus> LeftBehind(IReadOnlyList<NodeStatus> nodes) => LeaderOf(nodes) is { } leader
        ? nodes.Where(node => node.Role == NodeRole.Replica && leader.Position.History.IsRestored
            && node.Position.History != leader.Position.History)
        : [];

    /// <summary>Returns a line for the status, or null if all expected nodes of all releases have the hub's data.</summary>
    /// <param name="all">As <c>qs status</c> sees the cluster.</param>
    public static string? FindWait(Inspection all)
    {
        if (LeaderOf(all.Nodes) is null || all.Unreachable.Any(one => one.IsPartial))
        {
            return "waiting for the hub to report its regions";
        }

        // A gateway is not a name. One that does not answer may be that of the old hub, which regions keep in order to fence it.
        List<string> waiting =
        [
            .. LeftBehind(all.Nodes).Select(node => node.Node.Value), .. all.Unseen.Where(name => NodeId.TryParse(name, out _)),
            .. all.Silent.Select(problem => problem.Node?.Value ?? $"region {problem.Region}"),
        ];
        var more = waiting.Count > MaxNames ? " and others" : "";
        return waiting is []
            ? null
            : $"waiting for {string.Join(", ", waiting.Distinct().Take(MaxNames))}{more} to follow the restored hub. Check their pods and "
                + "upstreams. 'qs status' in a pod of the hub has the details, and says how to retire a node that is gone for good.";
    }

    private static NodeStatus? LeaderOf(IReadOnlyList<NodeStatus> nodes) =>
        nodes.Except(Diagnosis.Replaced(nodes)).FirstOrDefault(node => node.RaftRole == RaftRole.Leader);
}
