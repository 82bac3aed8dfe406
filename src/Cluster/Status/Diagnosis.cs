using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Says what is wrong with a cluster, from what its nodes say of themselves: what helps, and where the manual has more. Programs know the sentences by
/// how they begin.
/// </summary>
internal static class Diagnosis
{
    /// <summary>A replica that was level longer ago than this is behind. An idle one is level about every 3 s.</summary>
    public static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(10);

    /// <summary>A node that started less than this ago while others are older was restarted, perhaps by nobody that anyone knows of.</summary>
    private static readonly TimeSpan Recent = TimeSpan.FromMinutes(1);

    private const long LowDisk = 2L << 30;
    private const long MinBytesForDeletes = 16L << 20;
    private const string Manual = "troubleshooting.md#";

    /// <summary>Of all nodes that could be reached, the most urgent first.</summary>
    /// <param name="starting">Nodes that run and have not finished their start.</param>
    public static IReadOnlyList<Problem> Of(IReadOnlyList<NodeStatus> nodes, IReadOnlyList<StartingNode>? starting = null)
    {
        var ofShards = nodes.GroupBy(node => node.Region).SelectMany(region => OfShards(region.Key, region, starting));
        return
        [
            .. OfHub([.. nodes.Where(node => node.Role == NodeRole.Hub)], starting),
            .. OfNodes(nodes).Concat(ofShards).OrderByDescending(problem => problem.Severity),
        ];
    }

    /// <summary>What is wrong with the shards of a region as a whole.</summary>
    /// <param name="reached">All its nodes that could be reached.</param>
    /// <param name="starting">Nodes that run and have not finished their start.</param>
    public static IEnumerable<Problem> OfShards(RegionName region, IEnumerable<NodeStatus> reached, IReadOnlyList<StartingNode>? starting = null) =>
        (ShardCensus.Of(reached)?.Problems(region) ?? []).Where(problem => starting?.Any(node => node.Node == problem.Node) != true);

    /// <summary>What to do about a node of a region that does not respond, and owns no shards.</summary>
    public static string IfGone(string node) => $"If {node} is gone for good, run 'qs node retire {node}'.";

    /// <summary>What is wrong with a node that has this loop, and the next step.</summary>
    public static string Describe(FailingLoop loop) =>
        $"the background task '{loop.Name}' has been failing for {ClockSkew.Duration(loop.For)} ({loop.Error}). "
        + $"Until a retry works, {loop.Effect}. The node's log has the cause.";

    /// <summary>The cause in a message, without the stack trace and the dump of the call that Orleans puts behind it.</summary>
    public static string InShort(string message)
    {
        const int MaxLength = 300;
        var line = message.AsSpan().Trim();
        line = line.IndexOfAny('\r', '\n') is var end and >= 0 ? line[..end] : line;
        foreach (var dump in (string[])[" ---> ", " for message:", " The rejected message is", " Msg is:"])
        {
            line = line.IndexOf(dump, StringComparison.Ordinal) is var at and > 0 ? line[..at] : line;
        }

        return line.Length <= MaxLength ? line.ToString() : $"{line[..MaxLength]}...";
    }

    /// <summary>The hub nodes whose data is from before a restore that another node has.</summary>
    public static List<NodeStatus> Replaced(IReadOnlyList<NodeStatus> nodes)
    {
        var restored = nodes.Where(node => node.Position.History.IsRestored && !RestoreDiagnosis.HasDismissedData(node, nodes))
            .DistinctBy(node => node.Position.History).ToList();
        return [.. nodes.Where(node => node.Role == NodeRole.Hub && !RestoreDiagnosis.IsWaiting(node, nodes)
            && restored.Exists(other => other.Cluster == node.Cluster && other.Position.History.Replaces(node.Position.History)))];
    }

    /// <summary>What is wrong with the hub as a whole.</summary>
    /// <param name="reached">Its nodes that could be reached.</param>
    /// <param name="starting">Nodes that run and have not finished their start.</param>
    public static IEnumerable<Problem> OfHub(IReadOnlyList<NodeStatus> reached, IReadOnlyList<StartingNode>? starting = null)
    {
        // Those are another hub: their leader and their members say nothing of this one.
        var hubs = reached.Except(Replaced(reached)).ToList();
        var region = hubs.Count > 0 ? hubs[0].Region : (RegionName?)null;
        Problem Say(ProblemKind kind, HealthLevel level, string text, string help, NodeId? node = null, string? command = null) =>
            new(level, text, command, region, node, Manual + help) { Kind = kind };
        var leaders = hubs.Where(node => node.RaftRole == RaftRole.Leader).OrderByDescending(node => node.Term).ToList();
        var ports = new UnreachedPorts(hubs);
        if (hubs.Count == 0)
        {
            yield return Say(
                ProblemKind.HubUnreachable, HealthLevel.Failed,
                "No hub node is reachable: writes fail. Nodes with data still serve reads.", "quicksilvernoleader");
        }
        else if (leaders.Count == 0 && !hubs.Exists(node => node.Restore is not null || node.CannotForward is not null))
        {
            yield return Say(
                ProblemKind.NoLeader, HealthLevel.Failed,
                "The hub has no leader: writes fail. Nodes with data still serve reads. "
                    + "A majority of the members must run and reach each other." + ports.All,
                "quicksilvernoleader");
        }

        // The network is not to blame for what a revoked node cannot reach.
        var accepted = hubs.FindAll(node => RevocationDiagnosis.OfRunning(node, hubs) is null);
        foreach (var node in accepted.Where(node => node.CannotForward is not null))
        {
            yield return Say(
                ProblemKind.CannotForward,
                leaders.Count == 0 ? HealthLevel.Failed : HealthLevel.Attention,
                $"{node.Node} cannot forward writes: {node.CannotForward}. Open that port between the members, "
                + "and set Quicksilver:Address of each to an address that the others reach.",
                "quicksilverhubdegraded", node.Node) with { StopsWrites = true };
        }

        if (leaders.Count > 1 && leaders.DistinctBy(node => node.Cluster).Count() == 1)
        {
            yield return Say(
                ProblemKind.TwoLeaders, HealthLevel.Attention,
                $"{string.Join(" and ", leaders.Select(node => node.Node))} report that they are the leader. This is normal for a moment during an election; only the one with the higher term can commit.",
                "quicksilverelectionsfrequent");
        }

        var candidates = accepted.Where(node => node is { RaftRole: RaftRole.Candidate, Restore: null });
        foreach (var node in candidates.Where(node => leaders.Count > 0 && !AwaitsMove(node)))
        {
            yield return Say(
                ProblemKind.MemberWithoutLeader, HealthLevel.Attention,
                $"{node.Node} has no leader, but {leaders[0].Node} leads: check the Raft connection between them."
                    + ports.Of(node.Node.Value),
                "quicksilverhubdegraded", node.Node) with { StopsWrites = true };
        }

        // The leader knows best; where there is none, anybody.
        var members = (leaders.FirstOrDefault() ?? (hubs.Count > 0 ? hubs[0] : null))?.Members ?? [];
        var setup = hubs.Select(node => node.Setup).FirstOrDefault(known => known is not null);
        foreach (var member in members.Where(member => !hubs.Any(node => node.Node.Value == member)))
        {
            var name = NodeId.TryParse(member, out var missing) ? missing : (NodeId?)null;
            var needs = $"The hub needs {(members.Length / 2) + 1} of {members.Length} members.";
            if (RevocationDiagnosis.OfAbsent(member, hubs) is { } revoked)
            {
                yield return Say(
                    ProblemKind.Revoked, HealthLevel.Attention,
                    $"{revoked} {needs}", "quicksilverhubdegraded", name);
                continue;
            }

            // Only a leader can change the members.
            var ifGone = leaders.Count > 0
                ? $"If its machine is gone for good, {SetupAdvice.ReplaceMember(setup, member)}."
                : "If the data of a majority is lost, make a new hub from the newest copy (backup.md#recover-from-the-loss-of-the-hub-majority).";

            // A repair discards the member's data. Only the member knows that it needs one: from here, a lost disk looks like a network fault.
            yield return starting?.FirstOrDefault(node => node.Node == name) is { Step: var step } waiting
                ? Say(
                    ProblemKind.MemberStarting, HealthLevel.Attention,
                    $"Hub member {member} is starting: {step}. {needs}{(leaders.Count > 0 ? "" : $" {ifGone}")}",
                    "quicksilverhubdegraded", name,
                    waiting.AwaitsRepair && leaders.Count > 0 ? $"qs hub repair {member}" : null)
                : Say(
                    ProblemKind.MemberUnreachable, HealthLevel.Attention,
                    $"Hub member {member} is not reachable. {needs} Check its process and its network. {ifGone}{ports.Of(member)}",
                    "quicksilverhubdegraded", name);
        }

        foreach (var node in accepted.Where(node => members.Length > 0 && !members.Contains(node.Node.Value)))
        {
            yield return Say(
                ProblemKind.NotAMember, HealthLevel.Attention,
                $"{node.Node} is a hub node but not a member. " + (node.Setup == SetupAdvice.Chart
                    ? "The operator adds it or removes its pod, as hub.members of the Helm release says."
                    : $"Run 'qs hub add {node.Node} --endpoint {node.RaftEndpoint ?? "HOST:PORT"}', or stop it."),
                "quicksilverhubdegraded", node.Node, "qs hub list");
        }

        foreach (var joining in new UnreachedPorts(leaders.Take(1)).Nodes.Except(members))
        {
            yield return Say(
                ProblemKind.MemberNotJoined, HealthLevel.Attention,
                $"{joining} cannot join the hub.{ports.Of(joining)} Open that port between the hub machines."
                + (setup == SetupAdvice.Joined ? " If the address is wrong, repeat join on its machine with the right --address." : ""),
                "a-port-is-closed") with { Subject = joining };
        }

        foreach (var awaited in (setup == SetupAdvice.Joined ? leaders.FirstOrDefault()?.Invited : null) ?? [])
        {
            var ifGone = members.Length == 3 ? $"run 'qs hub remove {awaited}'" : SetupAdvice.ReplaceMember(setup, awaited);
            yield return Say(
                ProblemKind.MemberNotJoined, HealthLevel.Attention,
                $"{awaited} is approved as a hub member, but has not joined yet. Start it, or check its log if it runs. "
                + $"If its machine is gone for good, {ifGone}.",
                "quicksilverhubdegraded", null, "qs hub list") with { StopsWrites = true, Subject = awaited };
        }

        foreach (var hold in (leaders.FirstOrDefault()?.Holds ?? []).Select(hold => hold.Split(' ', 2)))
        {
            yield return Say(
                ProblemKind.RolloutHeld, HealthLevel.Attention,
                $"Keyspace '{hold[0]}' is held, because {hold[^1]}. {RolloutWords.AdviceFor(hold[0])}",
                "quicksilverrolloutheld", null, $"qs rollout status {hold[0]}") with { Subject = hold[0] };
        }

        foreach (var doubt in (leaders.FirstOrDefault()?.Undecided ?? []).Select(doubt => doubt.Split(' ', 2)))
        {
            yield return Say(
                ProblemKind.RolloutUndecided, HealthLevel.Attention,
                $"A change of keyspace '{doubt[0]}' waits for a decision, because {doubt[^1]}. "
                + $"If the change is right, run 'qs rollout accept {doubt[0]}'. If it is not, run 'qs rollout abort {doubt[0]}'.",
                "quicksilverrolloutundecided", null, $"qs rollout status {doubt[0]}") with { Subject = doubt[0] };
        }

        foreach (var name in leaders.FirstOrDefault()?.Unapproved ?? [])
        {
            yield return Say(
                ProblemKind.RolloutUnapproved, HealthLevel.Attention,
                $"A change of keyspace '{name}' has passed its bake, and waits for an approval. 'qs rollout status {name}' shows how to give it.",
                "a-rollout-waits-for-an-approval", null, $"qs rollout status {name}") with { Subject = name };
        }

        if (members.Length == 2)
        {
            yield return Say(
                ProblemKind.TwoMembers, HealthLevel.Attention,
                "The hub has two members and needs both. Add the third ('qs hub list' shows one that is invited)."
                + (setup is null ? "" : $" If none is, {SetupAdvice.AddMember(setup)}."),
                "quicksilverhubdegraded", null, "qs hub list");
        }
    }

    private static bool AwaitsMove(NodeStatus node) => node.AwaitsMove == true;

    /// <summary>A machine that has joined has no Upstreams to correct, and learns of new members only from one that it knows.</summary>
    private static string HowToFindHub(NodeStatus node, IReadOnlyList<NodeStatus> nodes) =>
        node.Setup == SetupAdvice.Joined && nodes.Any(other => other.RaftRole == RaftRole.Leader)
        && !nodes.Any(other => node.Upstreams.Contains(other.Gateway))
            ? $" If the hub has new addresses, run 'qs invite --region {node.Region}' on a hub machine, "
                + $"and the command that it prints on the machine of {node.Node}."
            : "";

    /// <summary>
    /// Even a delete needs some space. A replica that is low on disk gets no deletes, and an empty one copies the change log of its
    /// upstream, with the values that were deleted since.
    /// </summary>
    private static string HowToFreeSpace(NodeStatus node) => node switch
    {
        { Role: NodeRole.Hub, FreeBytes: < MinBytesForDeletes } => "Enlarge the disk, or delete other files on it: even deletes need 16 MiB.",
        { Role: NodeRole.Hub } => "Delete keys or keyspaces, or lower Retention:MaxBytes and restart it.",
        _ => "Enlarge the disk, or lower Retention:MaxBytes and restart it. If data was deleted at the hub, first shorten the change log "
            + "of its upstream in that way, then restart this node with an empty data directory.",
    };

    /// <summary>What is wrong with some nodes, the most urgent first, and within each kind by node.</summary>
    public static IReadOnlyList<Problem> OfNodes(IReadOnlyList<NodeStatus> nodes) =>
    [
        .. RestoreDiagnosis.Of(nodes),
        .. Replaced(nodes).Select(node => RestoreDiagnosis.OfReplaced(node, nodes)),
        .. Duplicates.Of(nodes),
        .. OldReplicas.Diagnose(nodes),
        .. nodes.SelectMany(node => Of(node, nodes)).OrderBy(problem => problem.Rank).Select(problem => problem.Problem),
        .. ClockDiagnosis.Of(nodes),
        .. AccessDiagnosis.Of(nodes),
    ];

    /// <summary>What is wrong with one node, with its urgency: 0 comes first.</summary>
    private static IEnumerable<(int Rank, Problem Problem)> Of(NodeStatus node, IReadOnlyList<NodeStatus> nodes)
    {
        (int Rank, Problem Problem) Say(ProblemKind kind, int rank, string text, string help, string? command = null) =>
            (rank, new(rank == 0 ? HealthLevel.Failed : HealthLevel.Attention, text, command, node.Region, node.Node, Manual + help)
            {
                Kind = kind,
            });
        var missesWrites = WriteReach.Misses(node, nodes);
        (int Rank, Problem Problem) Explain(ProblemKind kind, int rank, string text, string help, string? command = null) =>
            (rank, Say(kind, rank, text, help, command).Problem with { StopsWrites = missesWrites });
        var condition = node.Condition;
        var isEmpty = node.Cluster.IsNone;
        var reads = isEmpty ? "It has no data, and serves no reads." : "It still serves reads.";
        if (RevocationDiagnosis.OfRunning(node, nodes) is { } revoked)
        {
            yield return Say(ProblemKind.Revoked, 0, revoked, "a-node-is-not-ready");
        }
        else if (condition == NodeCondition.Stopped)
        {
            yield return Say(
                ProblemKind.ReplicationStopped, 0,
                $"{node.Node} is {node.State}", "quicksilverreplicationstopped", "qs verify");
        }
        else if (condition == NodeCondition.StorageFailed)
        {
            yield return Say(
                ProblemKind.StorageFailed, 0,
                $"{node.Node} has stopped ({node.State}). Free or replace its disk, then restart it.", "disk-failure");
        }
        else if (condition == NodeCondition.Corrupted)
        {
            // A replica repairs itself, and a hub of one has no member to copy from. To the leader, a member that responds is healthy.
            var repair = node.Role == NodeRole.Hub ? $"qs hub repair {node.Node} --force" : null;
            var advice = repair is null ? "" : $" Run '{repair}' against another hub node.";
            yield return node.Members.Length == 1
                ? Say(
                    ProblemKind.Corrupted, 0,
                    $"{node.Node} is {node.State} It is the only member: restore a backup, or make one from a region.", "quicksilvercorruption")
                : Say(ProblemKind.Corrupted, 0, $"{node.Node} is {node.State}{advice}", "quicksilvercorruption", repair);
        }
        else if (condition == NodeCondition.Fenced)
        {
            // Otherwise the problem of the restore explains its lag.
            if (!RestoreDiagnosis.IsWaiting(node, nodes) && !Replaced(nodes).Contains(node))
            {
                yield return Explain(
                    ProblemKind.BeforeRestore, 2,
                    $"{node.Node} does not follow the restored hub yet. {reads}", "quicksilverdegraded");
            }
        }
        else if (node.Steering?.Pause is { } pause)
        {
            yield return Explain(
                ProblemKind.Paused, 2,
                $"{node.Node} is paused {SteeringText.ByAndUntil(pause)}, or until it restarts: it gets no changes. {reads} "
                + $"To end the pause, run 'qs replication resume --node {node.Node}'.",
                "replication-is-paused-or-pinned", $"qs replication resume --node {node.Node}");
        }
        else if (condition is NodeCondition.Disconnected or NodeCondition.Retrying)
        {
            yield return Explain(
                ProblemKind.Disconnected, 2,
                $"{node.Node} does not replicate ({node.State}). {reads}{HowToFindHub(node, nodes)}", "quicksilverdisconnected");
        }
        else if (node.Role == NodeRole.Replica && isEmpty && node.NotReady is not null)
        {
            yield return Explain(
                ProblemKind.NoData, 2,
                $"{node.Node} has no data yet, and serves no reads ({node.State}).", "quicksilvernodedown");
        }
        else if (node.Role == NodeRole.Replica && node.Lag > MaxLag)
        {
            yield return Explain(
                ProblemKind.Lagging, 3,
                $"{node.Node} lags: last caught up {node.Lag.Value.TotalSeconds.ToString("0", CultureInfo.InvariantCulture)} s ago"
                + (node.LagRevisions is { } behind ? $", {behind} revisions behind its upstream." : "."),
                "quicksilverlaghigh", "qs lag");
        }
        else if (node is { Role: NodeRole.Replica, Lag: null })
        {
            yield return Explain(
                ProblemKind.Lagging, 3,
                $"{node.Node} replicates but has not caught up with its upstream yet.", "quicksilverlaghigh", "qs lag");
        }
        else if (node.NotReady is { } why && condition != NodeCondition.DiskFull && !Replaced(nodes).Contains(node))
        {
            yield return AwaitsMove(node)
                ? Explain(
                    ProblemKind.NotReady, 1,
                    $"{node.Node} is not ready: {why}.", "a-hub-member-has-a-new-address", $"qs hub move --gateway {node.Gateway}")
                : Explain(ProblemKind.NotReady, 2, $"{node.Node} is not ready: {why}.", "quicksilvernodedown");
        }
        else if (missesWrites && condition != NodeCondition.DiskFull && node is { RaftRole: not RaftRole.Candidate, CannotForward: null })
        {
            yield return Explain(
                ProblemKind.Disconnected, 3,
                $"{node.Node} gets no changes ({node.State}). {reads}", "quicksilverdegraded");
        }

        if (node.Steering is { Pin: { } pin } steering
            && (steering.Source is null || (steering.Pause is null && (condition is NodeCondition.Disconnected or NodeCondition.Retrying || node.Lag > MaxLag))))
        {
            yield return Say(
                ProblemKind.Pinned, 1,
                $"{node.Node} is pinned to {pin.Source} {SteeringText.ByAndUntil(pin)} and gets no current data from there. It does not fail over, and writes through it can fail. "
                + $"To end the pin, run 'qs replication source --auto --node {node.Node}'.",
                "replication-is-paused-or-pinned", $"qs replication source --auto --node {node.Node}");
        }

        if (node.CertificateEnd is { } end)
        {
            yield return Say(
                ProblemKind.CertificateExpires, 2,
                $"{node.Node}: its certificate, or an authority in its chain, is valid only until {end:u}. "
                + $"New connections fail from then on. {node.RenewalAdvice ?? "Renew it"}.", "quicksilvercertificateexpires");
        }

        foreach (var loop in node.FailingLoops ?? [])
        {
            yield return Say(ProblemKind.TaskFailing, 2, $"{node.Node}: {Describe(loop)}", "quicksilvertaskfailing");
        }

        // All hub members find the same problems of rights.
        foreach (var problem in node.CopyProblems ?? [])
        {
            if (ReferenceEquals(node, nodes.First(other => other.CopyProblems?.Contains(problem) == true)))
            {
                yield return Say(ProblemKind.StagedCopies, 2, problem, "copies-of-a-staged-keyspace");
            }
        }

        if (node.Shards?.Problem is { } blocked)
        {
            yield return Say(
                ProblemKind.ShardsBlocked, 1,
                $"{node.Node}: {blocked}.", "quicksilvershardmovestuck", $"qs region shard status {node.Region}");
        }

        if (condition == NodeCondition.DiskFull)
        {
            yield return Explain(
                ProblemKind.DiskFull, 1,
                $"{node.Node} takes no new data ({node.State}). {HowToFreeSpace(node)}", "quicksilverdisklow", "qs status --disk");
        }
        else if (node.FreeBytes < LowDisk)
        {
            yield return Say(
                ProblemKind.DiskLow, 1,
                $"{node.Node} has {node.FreeBytes / (1 << 20)} MiB of free disk space.", "quicksilverdisklow", "qs status --disk");
        }

        if (node.Uptime < Recent && nodes.Any(other => other.Uptime > 10 * Recent))
        {
            yield return Say(
                ProblemKind.JustStarted, 4,
                $"{node.Node} started {node.Uptime.TotalSeconds.ToString("0", CultureInfo.InvariantCulture)} s ago.", "exit-codes");
        }

        if (nodes.FirstOrDefault(other => other.Cluster != node.Cluster && !other.Cluster.IsNone) is { } foreigner && !node.Cluster.IsNone
            && (node.Node.Value, node.Gateway).CompareTo((foreigner.Node.Value, foreigner.Gateway)) < 0)
        {
            yield return Say(
                ProblemKind.OtherCluster, 0,
                node.Node != foreigner.Node
                    ? $"{node.Node} and {foreigner.Node} belong to different clusters."
                    : $"{node.Node} at {node.Gateway} and {foreigner.Node} at {foreigner.Gateway} belong to different clusters. Check the gateways and the Upstreams of replicas.",
                "quicksilverdisconnected");
        }
    }
}
