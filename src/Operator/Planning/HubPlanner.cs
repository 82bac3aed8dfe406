namespace Quicksilver.Operator;

/// <summary>
/// Makes the hub's members those that the values name, one change at a time, and repairs a member that lost its data. It changes only
/// the members of its own release.
/// </summary>
internal static class HubPlanner
{
    /// <param name="succeeded">The keys of commands that have succeeded.</param>
    /// <returns>Null if the members are as wanted.</returns>
    public static Step? Next(NodeSet hub, ClusterView view, IReadOnlySet<string> succeeded)
    {
        var spec = hub.Spec;
        if (hub.Replicas < spec.Size)
        {
            return new Step.Scale(spec.Name, spec.Size);
        }

        // Commands go to ready members.
        if (view.Members is not { } members || !(spec.IsSpread || hub.HasReadyPod))
        {
            return new Step.Wait("a leader of the hub");
        }

        var wanted = hub.Wanted.ToList();
        if (Repair(spec, wanted.FindAll(pod => members.Contains(pod.Name)), view, succeeded) is { } repair)
        {
            return repair;
        }

        return wanted.Find(pod => !members.Contains(pod.Name)) is { } joining ? Add(joining, spec, view) : Shrink(hub, members, view);
    }

    private static Step Add(Pod joining, SetSpec spec, ClusterView view)
    {
        if (!joining.IsRunning)
        {
            return new Step.Wait($"{joining.Name} to start, so that it can join the hub");
        }

        return SpreadRules.BeforeJoining(joining.Name, spec, view) is { } obstacle
            ? new Step.Wait(obstacle)
            : new Step.Run(spec.Region, $"hub add {joining.Name} --endpoint {joining.Name}.{spec.Name}:{NodePorts.Raft}");
    }

    private static Step? Shrink(NodeSet hub, IReadOnlyList<string> members, ClusterView view)
    {
        // Also if it has one member so far: a second one may be about to get its vote.
        var spec = hub.Spec;
        if (spec.AllMembers.Count <= 1 && hub.Replicas > 1)
        {
            return new Step.Refuse("A hub cannot be reduced to one member, and the others cannot restart. Set hub.members to 3 or 5 now.");
        }

        // Invariant: a pod is scaled away only after its node has lost its vote.
        if (members.Where(member => spec.OrdinalOf(member) >= spec.Size).MaxBy(spec.OrdinalOf) is not { } leaving)
        {
            return hub.Replicas > spec.Size ? new Step.Scale(spec.Name, spec.Size) : null;
        }

        if (spec.AllMembers.Except(members).FirstOrDefault() is { } absent)
        {
            return new Step.Refuse($"{leaving} stays until {absent} has joined. Until then, keep it in hub.members and hub.spread.");
        }

        return hub.Wanted.All(pod => pod.IsReady) && SpreadRules.Missing(spec, view).Count == 0
            ? new Step.Run(spec.Region, $"hub remove {leaving} --force")
            : new Step.Wait($"the remaining members to be ready before {leaving} is removed");
    }

    private static Step? Repair(SetSpec spec, List<Pod> members, ClusterView view, IReadOnlySet<string> succeeded)
    {
        if (members.Find(pod => !pod.IsReady && view.AwaitingRepair.Contains(pod.Name)) is not { } broken)
        {
            return null;
        }

        // Each repair leaves the old data on the volume, so a disk that corrupts data must not be repaired for ever.
        var key = $"repair {broken.Uid}";
        if (succeeded.Contains(key))
        {
            return new Step.Refuse($"{broken.Name} needs a second repair. Its disk may be broken: delete its volume claim and its pod.");
        }

        var foreign = SpreadRules.Missing(spec, view).Intersect(view.Members ?? []);
        return members.Where(pod => !pod.IsReady).Select(pod => pod.Name).Concat(foreign).All(view.AwaitingRepair.Contains)
            ? new Step.Run(spec.Region, $"hub repair {broken.Name}") { Key = key }
            : new Step.Wait($"the other members to be ready before {broken.Name} is repaired");
    }
}
