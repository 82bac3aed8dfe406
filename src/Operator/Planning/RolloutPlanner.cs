namespace Quicksilver.Operator;

/// <summary>
/// Decides which outdated pod is replaced next: those of regions first, the leader of the hub last. The rolling update of Kubernetes
/// cannot be used, because it stops a pod even if another one is down.
/// </summary>
internal static class RolloutPlanner
{
    /// <summary>About what an idle node takes, by docs/performance.md.</summary>
    private const int LeastMemoryMi = 256;

    /// <summary>How long after a crash that may repeat a pod counts as healthy again.</summary>
    private static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(5);

    /// <param name="sinceChange">How long ago the template of any pod last changed.</param>
    /// <returns>Nothing if all pods are up to date and ready.</returns>
    public static List<Step> Next(IReadOnlyList<NodeSet> sets, ClusterView view, TimeSpan sinceChange = default)
    {
        var pods = sets.SelectMany(set => set.Wanted.Select(pod => (Set: set, Pod: pod))).ToList();
        var outdated = pods.Where(one => one.Pod.IsOutdated)
            .OrderBy(one => !IsUnstable(one.Pod))
            .ThenBy(one => (one.Set.Spec.Role, one.Pod.Name == view.Leader, -one.Set.Spec.OrdinalOf(one.Pod.Name))).ToList();

        if (sets.FirstOrDefault(IsStarved) is { } starved)
        {
            return [new Step.Refuse($"The new memory limit of {starved.Spec.Name} is below the {LeastMemoryMi}Mi that even an idle node "
                + "needs, so the change goes no further. Raise resources.limits.memory; the default is 1Gi.")];
        }

        if (outdated.Count > 0 && view.UpgradeObstacle is { } obstacle)
        {
            return [new Step.Refuse($"No pod is replaced, because {obstacle}")];
        }

        // Otherwise a wrong image or setting could not be taken back.
        if (outdated.FindAll(one => IsUseless(one.Pod, one.Set.Spec, sets, view)) is [_, ..] useless)
        {
            return [.. useless.Select(one => new Step.Replace(one.Pod))];
        }

        // Such a pod can be ready between its crashes.
        if (outdated.Count > 0 && pods.Find(one => !one.Pod.IsOutdated && one.Pod.Crash?.Ago < sinceChange).Pod is { } crashed)
        {
            return [new Step.Refuse($"{crashed.Name} has crashed ({crashed.Crash!.Cause}), so the change goes no further. "
                + "Correct the values or roll back. To try the same values again, delete that pod.")];
        }

        return Continue(pods.FindAll(one => !SpreadRules.WaitsForOthers(one.Pod.Name, one.Set.Spec, view)), outdated, view);
    }

    /// <summary>Invariant: a pod that may vote or serve stops only if all others are ready, and have been for a while.</summary>
    private static List<Step> Continue(List<(NodeSet Set, Pod Pod)> pods, List<(NodeSet Set, Pod Pod)> outdated, ClusterView view)
    {
        var (set, next) = outdated.OrderBy(one => one.Pod.IsReady).FirstOrDefault();
        var others = pods.FindAll(one => one.Pod != next && (next is null or { IsReady: true } || one.Set.Spec.Region == set.Spec.Region));
        var progress = outdated.Count == 0 ? "" : $"; {outdated.Count} of {pods.Count} pods are outdated";
        if (others.FindAll(one => !one.Pod.IsReady) is [_, ..] down)
        {
            return [new Step.Wait($"{string.Join(", ", down.Select(one => one.Pod))} to be ready{progress}")];
        }

        if (next is null)
        {
            return [.. from one in pods where IsUnstable(one.Pod) select ReportCrash(one.Pod)];
        }

        if (others.Exists(one => one.Pod.ReadyFor < one.Set.MinReady))
        {
            return [new Step.Wait($"the pods to stay ready for {set.MinReady.TotalSeconds:0} s{progress}")];
        }

        return [Stop(next, set, view, progress)];
    }

    /// <summary>With too little memory, a pod stays ready until it gets the work of the next one.</summary>
    private static bool IsStarved(NodeSet set) =>
        set.MemoryLimit < LeastMemoryMi << 20 && set.Pods.Any(pod => pod.MemoryLimit is null || pod.MemoryLimit > set.MemoryLimit);

    public static bool IsUnstable(Pod pod) => pod.Crash is { MayRepeat: true } crash && crash.Ago < StableAfter;

    private static Step.Report ReportCrash(Pod pod) =>
        new($"{pod.Name} has crashed in the last {StableAfter.TotalMinutes:0} minutes ({pod.Crash!.Cause})");

    private static Step Stop(Pod pod, NodeSet set, ClusterView view, string progress)
    {
        if (!(pod.IsReady || set.Spec.IsSpread))
        {
            return new Step.Replace(pod);
        }

        if (Obstacle(pod, set, view) is { } what)
        {
            return new Step.Wait(what + progress);
        }

        return set.Spec.IsSpread && !view.HasTurn ? new Step.TakeTurn(pod) : new Step.Replace(pod);
    }

    /// <summary>A hub member that is not ready may still vote, and an owner may still supply values to the nodes that are.</summary>
    private static bool IsUseless(Pod pod, SetSpec spec, IReadOnlyList<NodeSet> sets, ClusterView view)
    {
        var mayBeNeeded = spec.IsSpread && view.Members is { } members
            ? members.Contains(pod.Name)
            : spec.Role != SetRole.Replicas && sets.Any(set => set.Spec.Region == spec.Region && set.HasReadyPod);
        return !pod.IsReady && !(pod.IsRunning && mayBeNeeded);
    }

    /// <summary>What readiness does not tell; null if the pod may stop.</summary>
    private static string? Obstacle(Pod pod, NodeSet set, ClusterView view)
    {
        var spec = set.Spec;
        if (spec.Role == SetRole.Hub)
        {
            var wanted = spec.FirstNodes(spec.Size).Where(name => !SpreadRules.WaitsForOthers(name, spec, view));
            return view.Members?.Where(name => spec.OrdinalOf(name) is not null).ToHashSet().SetEquals(wanted) == true
                ? SpreadRules.BeforeStopping(pod, set, view)
                : $"the hub to have a leader and its {spec.AllMembers.Count} members";
        }

        return spec.Role == SetRole.Owners && view.Regions.GetValueOrDefault(spec.Region) is not { HasAllCopies: true, NextOwners: null }
            ? $"all copies of the shards of region {spec.Region}"
            : null;
    }
}
