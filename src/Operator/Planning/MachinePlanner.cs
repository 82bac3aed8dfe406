using System.Globalization;

namespace Quicksilver.Operator;

/// <summary>
/// Keeps hub members, and the owners of a region, on separate machines once they have been. Their anti-affinity selects only pods
/// with a label, so a trial on one machine starts, and the pod of a drained machine waits for another one.
/// </summary>
internal static class MachinePlanner
{
    /// <summary>Its value is the size at which the set was on separate machines. A larger set may not find enough of them.</summary>
    public const string Label = "quicksilver-orleans/alone";

    /// <summary>The value of <see cref="Label"/> that the pods of the set need; null for none.</summary>
    public static string? MarkOf(NodeSet set)
    {
        var size = set.Spec.Size.ToString(CultureInfo.InvariantCulture);
        var hasBeenApart = set.RememberedMark == size || set.Wanted.Any(pod => pod.AloneMark == size) || MachinesOf(set).Count == set.Spec.Size;
        return hasBeenApart && set.Spec is { Machines: Machines.Auto, Size: > 1 } ? size : null;
    }

    public static IEnumerable<Step> Next(NodeSet set)
    {
        if (set.Spec.Machines == Machines.Shared)
        {
            return WarnOfOneMachine(set);
        }

        var (mark, machines) = (MarkOf(set), MachinesOf(set));
        var isSeparate = set.Spec.Machines == Machines.Separate || mark is not null;

        // A pod that waits for a machine gets the label too, so that two of them do not both take the next free one.
        List<Step> steps = [.. from pod in set.Wanted.Intersect(set.Pods) where pod.AloneMark != mark select new Step.Mark(pod, mark)];
        foreach (var pods in machines.Where(pods => pods.Count() > 1))
        {
            var text = $"{string.Join(" and ", pods.Select(pod => pod.Name))} share the machine {pods.Key}, and would fail together. "
                + "Add a machine and delete one of these pods, or accept it with separateMachines: false.";
            steps.Add(isSeparate ? new Step.Report(text) : new Step.Warn(text));
        }

        var one = set.Wanted.FirstOrDefault(pod => pod.Trouble?.Contains("anti-affinity", StringComparison.Ordinal) == true);
        if (isSeparate && one is not null)
        {
            steps.Add(new Step.Report($"{one.Name} waits for a machine of its own. Add or uncordon one, or set separateMachines: false."));
        }

        return steps;
    }

    /// <summary>Replicas only prefer separate machines, and Kubernetes does not move them apart again after a drain.</summary>
    private static List<Step> WarnOfOneMachine(NodeSet set)
    {
        if (set.Spec.Role != SetRole.Replicas || MachinesOf(set) is not [var pods] || pods.Count() < Math.Max(set.Replicas, 2))
        {
            return [];
        }

        var text = $"All pods of {set.Spec.Name} run on the machine {pods.Key}, and would fail together. "
            + "When another machine is available, delete one of these pods.";
        return [new Step.Warn(text)];
    }

    private static List<IGrouping<string?, Pod>> MachinesOf(NodeSet set) =>
        [.. set.Wanted.Where(pod => pod.Machine is not null).GroupBy(pod => pod.Machine)];
}
