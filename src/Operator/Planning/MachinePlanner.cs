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

    public static IEnumerable<Step> Next(NodeSet set)
    {
        var spec = set.Spec;
        if (spec.Machines == Machines.Shared)
        {
            return [];
        }

        var size = spec.Size.ToString(CultureInfo.InvariantCulture);
        var machines = set.Wanted.Where(pod => pod.Machine is not null).GroupBy(pod => pod.Machine).ToList();
        var isSeparate = spec.Machines == Machines.Separate || machines.Count == spec.Size || set.Wanted.Any(pod => pod.AloneMark == size);
        var mark = isSeparate && spec is { Machines: Machines.Auto, Size: > 1 } ? size : null;
        List<Step> steps = [.. from pods in machines from pod in pods where pod.AloneMark != mark select new Step.Mark(pod, mark)];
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
}
