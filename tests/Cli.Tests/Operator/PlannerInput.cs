using Quicksilver.Operator;

namespace Quicksilver.Cli.Tests;

/// <summary>States of pods in words: ready, fresh, unready or stopped, with "old" before it if the pod is outdated.</summary>
internal static class PlannerInput
{
    public static readonly TimeSpan MinReady = TimeSpan.FromSeconds(30);
    public static readonly HashSet<string> Nothing = [];

    public static NodeSet With(this NodeSet set, int ordinal, Func<Pod, Pod> change) =>
        set with { Pods = [.. set.Pods.Select((pod, at) => at == ordinal ? change(pod) : pod)] };

    public static List<Step> Plan(ClusterView view, params NodeSet[] sets) => Planner.Next(sets, view, [], Nothing);

    public static string Only(ClusterView view, params NodeSet[] sets) => Assert.Single(Plan(view, sets)).Text;

    public static ClusterView View(int members) => new() { Leader = "hub-0", Members = Hub(members).Spec.FirstNodes(members) };

    public static NodeSet Hub(int size, params string[] pods) => Set(new("hub", "hub", SetRole.Hub) { Size = size }, pods);

    public static NodeSet Region(params string[] pods) => Set(new("eu", "eu", SetRole.Replicas), pods);

    public static NodeSet Set(SetSpec spec, params string[] pods) =>
        new(spec, pods.Length, [.. pods.Select((state, ordinal) => PodOf(spec.NodeAt(ordinal), state.Split(' ')))])
        {
            MinReady = MinReady,
        };

    private static Pod PodOf(string name, string[] state) => new(name, $"uid of {name}")
    {
        IsOutdated = state[0] == "old",
        IsRunning = state[^1] != "stopped",
        ReadyFor = state[^1] switch { "ready" => MinReady, "fresh" => MinReady / 2, _ => null },
    };
}
