using Quicksilver.Contracts;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>How far the nodes of a region, or of the hub, have replicated.</summary>
/// <param name="State">In a few words, such as <c>paused</c>.</param>
/// <param name="Known">The revisions at which nodes are now.</param>
/// <param name="Floor">The other nodes are at this revision or at any later one. Null if there are no others.</param>
internal sealed record RegionPosition(RegionName Region, bool IsHub, string State, long[] Known, long? Floor)
{
    /// <summary>While somebody looks, a region reports every 2 s. An older report may be from before the end of a pause.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    /// <summary>True if it is expected to get a change within moments.</summary>
    public bool IsFollowing => State == RegionOverview.InSync;

    /// <summary>From the reports of regions, the hub first. Null if the hub is not heard.</summary>
    public static List<RegionPosition>? Of(Overview? overview) => overview?.Hub is not { Level: not HealthLevel.Silent } hub ? null :
    [
        hub.Missing.Length == 0 ? new(hub.Region, true, RegionOverview.InSync, [], null) : new(hub.Region, true, Lacks(hub.Missing.Length), [], 0),
        .. overview.Regions.Select(Of).OrderBy(one => one.Region.Value, StringComparer.Ordinal),
    ];

    /// <summary>From the nodes that have answered, and for the other regions from their reports. Null if the hub has not answered.</summary>
    public static List<RegionPosition>? Of(ClusterWalk walk) =>
        Of(walk.Overview) is not { } reported ? null : reported.ConvertAll(region =>
        {
            var nodes = walk.Nodes.Where(node => node.Region == region.Region).ToList();
            if (nodes.Count == 0)
            {
                return region;
            }

            var expected = region.IsHub
                ? walk.Overview!.Hub!.Members
                : walk.Roster.Where(entry => entry.IsExpected && entry.Region == region.Region).Select(entry => entry.Node.Value);
            var missing = expected.Except(nodes.Select(node => node.Node.Value)).Count();

            // A revision from before a restore cannot be compared with those after it.
            var comparable = nodes.FindAll(node => node.Position.History == walk.Overview!.Context.Position.History);
            var state = missing > 0 ? Lacks(missing)
                : comparable.Count < nodes.Count ? "from before a restore"
                : nodes.Exists(node => node.Condition == NodeCondition.Paused) ? "paused"
                : region.IsHub ? RegionOverview.InSync
                : OverviewSummary.OfRegion(region.Region, nodes, [], null).State;
            return region with
            {
                State = state, Known = [.. comparable.Select(node => node.Position.Revision.Value)],
                Floor = missing > 0 || comparable.Count < nodes.Count ? 0 : null,
            };
        });

    /// <summary>A report has the lowest revision of the nodes. That is still true only for a region that gets no changes.</summary>
    private static RegionPosition Of(RegionOverview region)
    {
        var (revision, isHeard) = (region.Revision.Value, region.Level != HealthLevel.Silent);
        var state = isHeard && region.SilentNodes > 0 && region.Nodes > 0 ? Lacks(region.SilentNodes) : region.State;
        if (Array.Exists(region.Problems, problem => problem.Kind == ProblemKind.BeforeRestore))
        {
            return new(region.Region, false, "from before a restore", [], 0);
        }

        var isExact = isHeard && region.Age <= MaxAge && region.State != RegionOverview.InSync && region.Problems.Length > 0;
        long? floor = region.SilentNodes > 0 ? 0 : isExact && region.Nodes == 1 ? null : revision;
        return new(region.Region, false, state, isExact && region.Nodes > 0 ? [revision] : [], floor);
    }

    private static string Lacks(int nodes) => nodes == 1 ? "1 node is unreachable" : $"{nodes} nodes are unreachable";
}
