namespace Quicksilver.Operator;

/// <summary>Compares the pods and the nodes with the spec. It keeps no state and does no I/O.</summary>
internal static class Planner
{
    /// <param name="view">Null if the operator cannot ask the nodes.</param>
    /// <param name="formerSets">StatefulSets of regions that the values no longer have.</param>
    /// <param name="succeeded">The keys of commands that have succeeded.</param>
    /// <returns>Nothing if all is as the spec says.</returns>
    public static List<Step> Next(IReadOnlyList<NodeSet> sets, ClusterView? view, IEnumerable<string> formerSets, IReadOnlySet<string> succeeded)
    {
        if (sets.FirstOrDefault(set => !set.IsCurrent) is { } changing)
        {
            return [new Step.Wait($"the change of the StatefulSet {changing.Spec.Name}")];
        }

        if (view is null)
        {
            return RolloutPlanner.Next(sets, view);
        }

        var changes = sets.Select(set => set.Spec.Role switch
        {
            SetRole.Hub => HubPlanner.Next(set, view, succeeded),
            SetRole.Owners => OwnerPlanner.Next(set, view, succeeded),
            _ => null,
        });
        return [.. changes.Append(Retire(sets, view, formerSets)).OfType<Step>(), .. RolloutPlanner.Next(sets, view)];
    }

    /// <summary>A node that was scaled away would be a problem in <c>qs status</c> for ever.</summary>
    private static Step.Run? Retire(IReadOnlyList<NodeSet> sets, ClusterView view, IEnumerable<string> formerSets)
    {
        List<NodeSet> all = [.. sets, .. formerSets.Select(name => new NodeSet(new(name, "", SetRole.Replicas), 0, []))];
        bool IsGone(string node) => all.Exists(set => set.Spec.OrdinalOf(node) >= Math.Max(set.Replicas, set.Spec.Size)
            && !set.Pods.Any(pod => pod.Name == node));
        return view.Absent.FirstOrDefault(IsGone) is { } gone ? new("", $"node retire {gone}") : null;
    }
}
