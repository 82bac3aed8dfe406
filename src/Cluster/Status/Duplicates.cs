using Quicksilver.Client;

namespace Quicksilver.Cluster;

/// <summary>Finds running nodes that share what each must have for itself.</summary>
internal static class Duplicates
{
    private const string Help = "troubleshooting.md#two-nodes-have-one-name-or-gateway";

    public static IEnumerable<Problem> Of(IReadOnlyList<NodeStatus> nodes) => OfNames(nodes).Concat(OfGateways(nodes));

    /// <summary>Nodes of other clusters, and of a hub from before a restore, have the same names by right. They are other problems.</summary>
    public static IEnumerable<Problem> OfNames(IReadOnlyList<NodeStatus> nodes) =>
        from same in nodes.GroupBy(node => node.Node)
        where same.Count() > 1
        let twins = same.Except(Diagnosis.Replaced(nodes)).ToList()
        where twins.Count > 1 && twins.Where(node => !node.Cluster.IsNone).DistinctBy(node => node.Cluster).Count() <= 1
        let places = string.Join(" and ", twins.Select(node => node.Gateway).Order(StringComparer.Ordinal))
        let text = $"{twins.Count} running nodes are named {same.Key}, at {places}. Stop all but one, or give each its own NodeId."
        select new Problem(HealthLevel.Failed, text, null, twins[0].Region, same.Key, Help) { Kind = ProblemKind.DuplicateName };

    /// <summary>Regions can be in different networks that use the same addresses.</summary>
    private static IEnumerable<Problem> OfGateways(IReadOnlyList<NodeStatus> nodes) =>
        from region in nodes.Where(node => node.Gateway.Length > 0).GroupBy(node => node.Region)
        from same in region.GroupBy(node => node.Gateway, StringComparer.OrdinalIgnoreCase)
        let names = same.Select(node => node.Node.Value).Distinct().Order(StringComparer.Ordinal).ToList()
        where names.Count > 1
        let text = $"{string.Join(" and ", names)} announce the same gateway {same.Key}. Give each its own Address or AdvertisedGateway."
        select new Problem(HealthLevel.Attention, text, null, same.First().Region, null, Help) { Kind = ProblemKind.DuplicateGateway };
}
