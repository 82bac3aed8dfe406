namespace Quicksilver.Operator;

/// <summary>Compares the pods and the nodes with the spec. It keeps no state and does no I/O.</summary>
internal static class Planner
{
    /// <param name="formerSets">StatefulSets of regions that the values no longer have.</param>
    /// <param name="succeeded">The keys of commands that have succeeded.</param>
    /// <param name="sinceChange">How long ago the template of any pod last changed.</param>
    /// <returns>Nothing if all is as the spec says.</returns>
    public static List<Step> Next(
        IReadOnlyList<NodeSet> sets, ClusterView view, IEnumerable<string> formerSets, IReadOnlySet<string> succeeded,
        TimeSpan sinceChange = default)
    {
        List<Step> rollout = sets.FirstOrDefault(set => !set.IsCurrent) is { } changing
            ? [new Step.Wait($"the change of the StatefulSet {changing.Spec.Name}")]
            : RolloutPlanner.Next(sets, view, sinceChange);

        List<SetSpec> former = [.. formerSets.Select(SetSpec.Former)];
        List<Pod> EdgesOf(string region) =>
            [.. sets.Where(set => set.Spec.Role == SetRole.Replicas && set.Spec.Region == region).SelectMany(set => set.Wanted)];
        var changes = sets.Where(set => set.IsCurrent).Select(set => set.Spec.Role switch
        {
            SetRole.Hub => HubPlanner.Next(set, view, succeeded),
            SetRole.Owners => OwnerPlanner.Next(set, EdgesOf(set.Spec.Region), view, succeeded),
            _ => Unshard(set.Spec.Region, view, former),
        });
        return [.. changes.Append(Retire(sets, view, former)).OfType<Step>(), .. rollout];
    }

    /// <summary>What else keeps the release from being ready, beside the steps of <see cref="Next"/>.</summary>
    public static List<Step> Review(IReadOnlyList<NodeSet> sets, ClusterView view)
    {
        var ofSpread = sets.Where(set => set.Spec.Role == SetRole.Hub).SelectMany(set => SpreadRules.Problems(set.Spec, view));

        // The status names a pod that is not ready already.
        var ofNodes = sets.All(set => set.Wanted.All(pod => pod.IsReady)) ? view.Problems : [];
        return [.. sets.SelectMany(MachinePlanner.Next), .. ofSpread.Concat(ofNodes).Select(text => new Step.Report(text))];
    }

    /// <summary>A rollback can remove the owners at once. The other nodes then fetch all values from their upstream.</summary>
    private static Step.Run? Unshard(string region, ClusterView view, List<SetSpec> former) =>
        view.Regions.GetValueOrDefault(region) is { } shards && shards.Owners.Any(owner => former.Exists(set => set.OrdinalOf(owner) is not null))
            ? new(region, $"region shard {(shards.NextOwners is [_, ..] ? "cancel" : "off")} {region}")
            : null;

    /// <summary>A node that was scaled away would be a problem in <c>qs status</c> for ever. Its certificate stays in the Secret, for the next pod of that name.</summary>
    private static Step.Run? Retire(IReadOnlyList<NodeSet> sets, ClusterView view, List<SetSpec> former)
    {
        List<NodeSet> all = [.. sets, .. former.Select(set => new NodeSet(set, 0, []))];
        bool IsGone(string node) => all.Exists(set => set.Spec.OrdinalOf(node) >= Math.Max(set.Replicas, set.Spec.Size)
            && !set.Pods.Any(pod => pod.Name == node));
        return view.Absent.FirstOrDefault(IsGone) is { } gone ? new("", $"node retire {gone} --keep-certificate") : null;
    }
}
