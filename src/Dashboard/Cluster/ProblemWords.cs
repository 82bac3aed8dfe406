using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>The short forms of a problem. Its own text has the evidence and the advice.</summary>
/// <param name="Label">A few words for the place of the problem in the picture of the cluster.</param>
/// <param name="Title">One line for the list of problems.</param>
internal sealed record ProblemWords(string Label, string Title)
{
    /// <summary>Returns null if the problem has no kind, or a kind of a newer version.</summary>
    public static ProblemWords? Of(Problem problem)
    {
        var (node, region, subject) = (problem.Node, problem.Region, problem.Subject);
        return problem.Kind switch
        {
            ProblemKind.HubUnreachable => new("unreachable", "The hub is unreachable"),
            ProblemKind.NoLeader => new("no leader", "The hub has no leader, so writes fail"),
            ProblemKind.TwoLeaders => new("election", "The hub is electing a leader"),
            ProblemKind.TwoMembers => new("only two members", "The hub has only two members"),
            ProblemKind.CannotForward => new("cannot forward writes", $"Hub member {node} cannot forward writes"),
            ProblemKind.MemberWithoutLeader => new("no leader", $"Hub member {node} cannot reach the leader"),
            ProblemKind.MemberUnreachable => new("unreachable", $"Hub member {node} is unreachable"),
            ProblemKind.MemberStarting => new("starting", $"Hub member {node} is starting"),
            ProblemKind.NotAMember => new("not a member", $"Node {node} is not a member of the hub"),
            ProblemKind.MemberNotJoined => new("a member has not joined", $"Node {subject} has not joined the hub"),
            ProblemKind.RolloutHeld => new("held", $"The rollout of keyspace {subject} is held"),
            ProblemKind.RolloutUndecided => new("needs a decision", $"The rollout of {subject} needs a decision"),
            ProblemKind.RolloutUnapproved => new("needs an approval", $"The rollout of {subject} needs an approval"),
            ProblemKind.StagedCopies => new("staged keyspace", "A staged keyspace is not set up completely"),
            ProblemKind.CertificateOfCallerExpires => new("certificate expires", $"The certificate of {subject} is expiring"),
            ProblemKind.RightsExpire => new("rights expire", $"The rights of {subject} are expiring"),
            ProblemKind.RegionSilent => new("no contact", $"No contact with region {region}"),
            ProblemKind.RegionAwaited => new("no report yet", $"Region {region} has not reported yet"),
            ProblemKind.NodeUnreachable => new("unreachable", $"Node {node} is unreachable"),
            ProblemKind.Revoked => new("revoked", $"Node {node} is revoked"),
            ProblemKind.ReplicationStopped => new("stopped", $"Node {node} has stopped replicating"),
            ProblemKind.StorageFailed => new("disk failed", $"The disk of node {node} has failed"),
            ProblemKind.Corrupted => new("corrupted", $"Node {node} has corrupted data"),
            ProblemKind.Paused => new("paused", $"Replication to node {node} is paused"),
            ProblemKind.Pinned => new("pinned", $"Node {node} is pinned to a failing upstream"),
            ProblemKind.Disconnected => new("gets no changes", $"Node {node} gets no changes"),
            ProblemKind.NoData => new("no data yet", $"Node {node} has no data yet"),
            ProblemKind.Lagging => new("lagging", $"Node {node} lags behind"),
            ProblemKind.NotReady => new("not ready", $"Node {node} is not ready"),
            ProblemKind.CertificateExpires => new("certificate expires", $"The certificate of node {node} is expiring"),
            ProblemKind.TaskFailing => new("task fails", $"A background task of node {node} fails"),
            ProblemKind.DiskFull => new("disk full", $"The disk of node {node} is full"),
            ProblemKind.DiskLow => new("low on disk", $"Node {node} is low on disk space"),
            ProblemKind.JustStarted => new("just started", $"Node {node} has just started"),
            ProblemKind.OtherCluster => new("different clusters", "Nodes belong to different clusters"),
            ProblemKind.DuplicateName => new("duplicate name", $"Several nodes are named {node}"),
            ProblemKind.DuplicateGateway => new("duplicate gateway", "Several nodes announce the same gateway"),
            ProblemKind.HubClock => new("clock skew", "The time of the hub is wrong"),
            ProblemKind.NodeClock => new("clock skew", $"The clock of node {node} differs from the hub"),
            ProblemKind.RestoreAnnounced => new("writes fail", "Writes fail because a hub was restored"),
            ProblemKind.BeforeRestore => new("from before a restore", $"Node {node} has data from before a restore"),
            ProblemKind.ShardsMissing => new("shards missing", $"Region {region} has no copy of some shards"),
            ProblemKind.ShardCopiesMissing => new("too few copies", $"Region {region} has too few copies of some shards"),
            ProblemKind.ShardsMoving => new("moving shards", $"Region {region} has an unfinished move of shards"),
            ProblemKind.ShardsBlocked => new("shards blocked", $"Node {node} cannot update its shards"),
            ProblemKind.OldReplica => new("needs an upgrade", $"Replica {node} needs an upgrade"),
            _ => null,
        };
    }
}
