using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Tells a hub whose time is wrong from a node whose clock is.</summary>
internal static class ClockDiagnosis
{
    private const string Help = "troubleshooting.md#quicksilverclockskew";

    public static IEnumerable<Problem> Of(IReadOnlyList<NodeStatus> nodes)
    {
        var hubs = nodes.Where(node => node is { Role: NodeRole.Hub, ClockSkew: not null }).ToList();
        var leader = hubs.Where(node => node.RaftRole == RaftRole.Leader).MaxBy(node => node.Term.Value);

        // The leader's log time counts. It is wrong if a majority of the members says so; else the leader's own clock is.
        if (leader?.ClockSkew is { } skew && ClockSkew.IsTooLarge(skew))
        {
            var agreeing = hubs.Count(node => ClockSkew.IsTooLarge(node.ClockSkew) && node.ClockSkew > TimeSpan.Zero == skew > TimeSpan.Zero);
            if (agreeing > leader.Members.Length / 2)
            {
                return [new(HealthLevel.Attention, OfHub(skew), null, leader.Region, null, Help) { Kind = ProblemKind.HubClock }];
            }
        }

        return
            from node in nodes
            where ClockSkew.IsTooLarge(node.ClockSkew)
            let text = $"The hub's time is {ClockSkew.Describe(node.ClockSkew!.Value)} the clock of {node.Node}. Check NTP there and on the hub."
            select new Problem(HealthLevel.Attention, text, null, node.Region, node.Node, Help) { Kind = ProblemKind.NodeClock };
    }

    /// <summary>A hub of one cannot know that its clock is wrong, so the machine that asks is compared too.</summary>
    /// <param name="skew">How far the hub's time is ahead of that machine's clock.</param>
    public static IEnumerable<Problem> OfCaller(TimeSpan? skew, IReadOnlyList<NodeStatus> nodes)
    {
        if (skew is { } known && ClockSkew.IsTooLarge(known) && Of(nodes).All(problem => problem.Node is not null))
        {
            yield return new(
                HealthLevel.Attention, $"The hub's time is {ClockSkew.Describe(known)} the clock of this machine. Check NTP here and on the hub.",
                null, null, null, Help);
        }
    }

    private static string OfHub(TimeSpan skew)
    {
        var cure = skew > TimeSpan.Zero
            ? "When the clocks are right, run 'qs hub correct-time'."
            : $"It catches up within {ClockSkew.Duration(20 * skew)}, or when the members restart.";
        return $"The hub's time is {ClockSkew.Describe(skew)} the clocks of its members. Commands that take a time may need a revision instead. "
            + $"Check NTP. {cure}";
    }
}
