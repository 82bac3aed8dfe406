using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Says in short how the hub and each region are, from what their nodes say of themselves.</summary>
internal static class OverviewSummary
{
    /// <summary>Most problems of one region: the others are seen with its nodes.</summary>
    public const int MaxRegionProblems = 4;

    /// <summary>Most problems of everything.</summary>
    public const int MaxProblems = 100;

    /// <summary>Gateways that are named of one cluster: enough to get in.</summary>
    public const int MaxGateways = 4;

    /// <summary>An idle replica is level about every 3 s. One that lacks revisions for longer is not level.</summary>
    private static readonly TimeSpan Level = TimeSpan.FromSeconds(4);

    /// <summary>Puts an overview in order.</summary>
    public static Overview Assemble(AnswerContext context, HubOverview? hub, TimeSpan hubAge, IEnumerable<RegionOverview> regions)
    {
        RegionOverview[] sorted = [.. regions.OrderByDescending(region => region.Level).ThenBy(region => region.Region.Value, StringComparer.Ordinal)];
        var problems = (hub?.Problems ?? []).Concat(sorted.SelectMany(region => region.Problems)).OrderByDescending(problem => problem.Severity).Take(MaxProblems);
        return new(context, hub, hubAge, sorted, [.. problems]);
    }

    /// <param name="nodes">Of the hub, at least one.</param>
    public static HubOverview OfHub(IReadOnlyList<NodeStatus> nodes, double writesPerSecond, IReadOnlyList<StartingNode>? starting = null)
    {
        var leader = nodes.Where(node => node.RaftRole == RaftRole.Leader).MaxBy(node => node.Term.Value);
        var best = leader ?? nodes.MaxBy(node => node.Term.Value)!;
        Problem[] problems = [.. Diagnosis.OfHub(nodes, starting).Concat(Diagnosis.OfNodes(nodes)).OrderByDescending(problem => problem.Severity)];

        // A member that fails is no failure of the hub, as long as there is a leader.
        var level = leader is null ? HealthLevel.Failed : problems.Length > 0 ? HealthLevel.Attention : HealthLevel.Ok;
        return new(
            level, new(nodes.Max(node => node.Position.Revision.Value)), writesPerSecond, leader?.Node, best.Term, nodes.Sum(node => node.QueuedCommands),
            best.Members, [.. best.Members.Where(member => !nodes.Any(node => node.Node.Value == member))], GatewaysOf(nodes), best.Region, problems);
    }

    /// <param name="nodes">Of the region, at least one.</param>
    /// <param name="silent">Names of its nodes that do not answer.</param>
    public static RegionOverview OfRegion(RegionName region, IReadOnlyList<NodeStatus> nodes, IReadOnlyList<string> silent, RegionName? upstream)
    {
        var owners = ShardCensus.Of(nodes)?.AbsentOwners ?? [];
        var problems = silent.Except(owners.Select(owner => owner.Value))
            .Select(node => new Problem(
                HealthLevel.Attention,
                RevocationDiagnosis.OfAbsent(node, nodes)
                    ?? $"{node} is a member of region {region} and does not respond. {Diagnosis.IfGone(node)}",
                null, region, NodeId.TryParse(node, out var id) ? id : null,
                "troubleshooting.md#quicksilvernodedown")
            {
                Kind = RevocationDiagnosis.OfAbsent(node, nodes) is null ? ProblemKind.NodeUnreachable : ProblemKind.Revoked,
            })
            .Concat(Diagnosis.OfShards(region, nodes)).Concat(Diagnosis.OfNodes(nodes)).OrderByDescending(problem => problem.Severity).ToList();
        var isFailed = nodes.All(node => node.GetLevel() == HealthLevel.Failed);
        var lag = nodes.Any(node => node.Lag is null) ? null : nodes.Max(node => node.Lag);
        var behind = nodes.Any(node => node.LagRevisions is null) ? null : nodes.Max(node => node.LagRevisions);
        return new(
            region, isFailed ? HealthLevel.Failed : problems.Count > 0 ? HealthLevel.Attention : HealthLevel.Ok, StateOf(nodes, isFailed, lag, behind), upstream,
            nodes.Count, silent.Count, new(nodes.Min(node => node.Position.Revision.Value)), behind, lag, nodes.Sum(node => node.ReadsPerSecond), GatewaysOf(nodes),
            [.. problems.Take(MaxRegionProblems)], TimeSpan.Zero);
    }

    public static bool IsInSync(TimeSpan? lag, long? behind) => lag <= Level || (lag <= Diagnosis.MaxLag && behind == 0);

    private static string StateOf(IReadOnlyList<NodeStatus> nodes, bool isFailed, TimeSpan? lag, long? behind)
    {
        var conditions = nodes.Select(node => node.Condition).ToList();
        if (isFailed)
        {
            return conditions.Contains(NodeCondition.Corrupted) ? "corrupted" : conditions.Contains(NodeCondition.StorageFailed) ? "storage failed" : "stopped";
        }

        if (conditions.TrueForAll(condition => condition == NodeCondition.Paused))
        {
            return "paused";
        }

        // The relay alone is connected to the outside: the others go on pulling from it.
        if (IsInSync(lag, behind) && !conditions.TrueForAll(condition => condition == NodeCondition.Disconnected))
        {
            return RegionOverview.InSync;
        }

        return conditions.Contains(NodeCondition.Disconnected) ? "disconnected"
            : conditions.Contains(NodeCondition.Bootstrapping) ? "installing a snapshot"
            : lag is { } since ? $"{Duration(since)} behind"
            : "not in sync yet";
    }

    /// <summary>Those first that are well.</summary>
    private static string[] GatewaysOf(IReadOnlyList<NodeStatus> nodes) =>
        [.. nodes.Where(node => node.Gateway.Length > 0).OrderBy(node => node.GetLevel()).Select(node => node.Gateway).Take(MaxGateways)];

    /// <summary>A region that has said nothing for too long, by its age.</summary>
    public static RegionOverview Silence(RegionOverview region)
    {
        var since = Duration(region.Age);
        return region with
        {
            Level = HealthLevel.Silent,
            State = $"silent for {since}",
            Problems =
            [
                new(
                    HealthLevel.Silent, $"Region {region.Region} has not reported for {since}. It may still serve reads.",
                    region.Gateways is [var gateway, ..] ? $"qs status --gateway {gateway}" : null, region.Region, null,
                    "troubleshooting.md#quicksilverdisconnected") { Kind = ProblemKind.RegionSilent },
            ],
        };
    }

    /// <summary>A region that has been there, and of which the hub has no report.</summary>
    /// <param name="nodes">At least one.</param>
    /// <param name="waited">For how long the hub has been asking for reports.</param>
    /// <param name="isOverdue">False if the report may still be on its way.</param>
    public static RegionOverview Unheard(RegionName region, IReadOnlyList<RosterEntry> nodes, TimeSpan waited, bool isOverdue)
    {
        var level = isOverdue ? HealthLevel.Silent : HealthLevel.Attention;
        var text = isOverdue
            ? $"Region {region} does not report. It may still serve reads. {Diagnosis.IfGone(nodes[0].Node.Value)}"
            : $"Region {region} has not reported yet.";
        string[] gateways = [.. nodes.Where(node => node.HasAddress).Select(node => node.Gateway).Take(MaxGateways)];
        var command = gateways is [var first, ..] ? $"qs status --gateway {first}" : "qs status";
        var silence = new Problem(level, text, command, region, null, "troubleshooting.md#quicksilvernodedown")
        {
            Kind = isOverdue ? ProblemKind.RegionSilent : ProblemKind.RegionAwaited,
        };
        Problem[] problems = [silence, .. Absences(nodes)];
        var shown = problems.Take(MaxRegionProblems);
        return new(region, level, "no report", null, 0, nodes.Count, default, null, null, 0, gateways, [.. shown], waited);
    }

    /// <summary>Adds the nodes that only the hub expects to the report of their region.</summary>
    public static RegionOverview WithAbsent(RegionOverview region, IReadOnlyList<RosterEntry> nodes)
    {
        var absences = Absences(nodes).ToList();
        var level = region.Level == HealthLevel.Ok ? HealthLevel.Attention : region.Level;
        return absences is [] ? region : region with
        {
            Level = level, SilentNodes = region.SilentNodes + absences.Count,
            Problems = [.. region.Problems.Concat(absences).Take(MaxRegionProblems)],
        };
    }

    private static IEnumerable<Problem> Absences(IEnumerable<RosterEntry> nodes) =>
        from node in nodes
        where node.Absence is not null
        select new Problem(
            HealthLevel.Attention, $"{node.Node} {node.Absence}. {Diagnosis.IfGone(node.Node.Value)}", null, node.Region, node.Node,
            "troubleshooting.md#quicksilvernodedown") { Kind = ProblemKind.NodeUnreachable };

    /// <summary>A hub that a region has not heard of for too long.</summary>
    /// <param name="age">Of the figures.</param>
    public static HubOverview Silence(HubOverview hub, TimeSpan age) => hub with
    {
        Level = HealthLevel.Silent,
        Problems =
        [
            new(
                HealthLevel.Silent, $"The hub has not answered for {Duration(age)}: writes fail here. Reads continue.",
                hub.Gateways is [var gateway, ..] ? $"qs status --gateway {gateway}" : null, hub.Region, null,
                "troubleshooting.md#quicksilverdisconnected") { Kind = ProblemKind.HubUnreachable },
        ],
    };

    /// <summary>As people say it: <c>14 s</c>, <c>3 min</c>.</summary>
    public static string Duration(TimeSpan time) => ClockSkew.Duration(time);
}
