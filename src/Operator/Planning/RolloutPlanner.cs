namespace Quicksilver.Operator;

/// <summary>
/// Decides which outdated pod is replaced next: those of regions first, the leader of the hub last. The rolling update of Kubernetes
/// cannot be used, because it stops a pod even if another one is down.
/// </summary>
internal static class RolloutPlanner
{
    /// <param name="view">Null if the operator cannot ask the nodes.</param>
    /// <returns>Nothing if all pods are up to date and ready.</returns>
    public static List<Step> Next(IReadOnlyList<NodeSet> sets, ClusterView? view)
    {
        var pods = sets.SelectMany(set => set.Wanted.Select(pod => (Set: set, Pod: pod))).ToList();
        var outdated = pods.Where(one => one.Pod.IsOutdated)
            .OrderBy(one => (one.Set.Spec.Role, one.Pod.Name == view?.Leader, -one.Set.Spec.OrdinalOf(one.Pod.Name))).ToList();

        // Otherwise a wrong image or setting could not be taken back.
        if (outdated.FindAll(one => IsUseless(one.Pod, one.Set.Spec, sets)) is [_, ..] useless)
        {
            return [.. useless.Select(one => new Step.Replace(one.Pod))];
        }

        // Invariant: a pod that may vote or serve stops only if all others are ready, and have been for a while.
        var (set, next) = outdated.OrderBy(one => one.Pod.IsReady).FirstOrDefault();
        var others = pods.FindAll(one => one.Pod != next && (next is null or { IsReady: true } || one.Set.Spec.Region == set.Spec.Region));
        var progress = outdated.Count == 0 ? "" : $"; {outdated.Count} of {pods.Count} pods are outdated";
        if (others.FindAll(one => !one.Pod.IsReady) is [_, ..] down)
        {
            return [new Step.Wait($"{string.Join(", ", down.Select(one => one.Pod))} to be ready{progress}")];
        }

        if (next is null)
        {
            return [];
        }

        if (others.Exists(one => one.Pod.ReadyFor < one.Set.MinReady))
        {
            return [new Step.Wait($"the pods to stay ready for {set.MinReady.TotalSeconds:0} s{progress}")];
        }

        return [next.IsReady && view is not null && Obstacle(set, view) is { } what ? new Step.Wait(what + progress) : new Step.Replace(next)];
    }

    /// <summary>A hub member that is not ready may still vote, and an owner may still supply values to the nodes that are.</summary>
    private static bool IsUseless(Pod pod, SetSpec spec, IReadOnlyList<NodeSet> sets) => !pod.IsReady && (!pod.IsRunning
        || spec.Role == SetRole.Replicas || !sets.Any(set => set.Spec.Region == spec.Region && set.Pods.Any(other => other.IsReady)));

    /// <summary>What readiness does not tell; null if a node of this set may stop.</summary>
    private static string? Obstacle(NodeSet set, ClusterView view)
    {
        var spec = set.Spec;
        if (spec.Role == SetRole.Hub && view.Members?.Where(member => spec.OrdinalOf(member) is not null).ToHashSet()
            .SetEquals(spec.FirstNodes(spec.Size)) != true)
        {
            return $"the hub to have a leader and its {spec.Size} members";
        }

        return spec.Role == SetRole.Owners && view.Regions.GetValueOrDefault(spec.Region) is not { HasAllCopies: true, NextOwners: null }
            ? $"all copies of the shards of region {spec.Region}"
            : null;
    }
}
