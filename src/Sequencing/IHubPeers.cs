using System.Net;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// How a hub node reaches the rest of its hub other than by Raft: to ask whether it has a vote, and to get one where it has none.
/// </summary>
internal interface IHubPeers
{
    /// <summary>
    /// What the leader says of this node after a read barrier; null where no leader can be asked. A follower's word would not do: it
    /// may not have heard yet that the node was made a member again.
    /// </summary>
    Task<MembershipAnswer?> AskAsync(CancellationToken cancellation);

    /// <summary>
    /// Copies the change log of another member, up to its state after one Raft entry, <paramref name="atLeast"/> or a later one. Returns that state; until the
    /// caller has begun the Raft log there, the store is that of no entry. Null if only a snapshot helps, or has helped as far as it can: always, by default. Throws
    /// if no member can be copied now; it is called again then.
    /// </summary>
    Task<MemberState?> CopyLogAsync(NodeStore store, LogIndex atLeast, CancellationToken cancellation) => Task.FromResult<MemberState?>(null);

    /// <param name="copying">Is told the entry that a part of the copy leads to, before the first page of that part is written.</param>
    internal Task<MemberState?> CopyLogAsync(NodeStore store, LogIndex atLeast, Action<RaftFloor> copying, CancellationToken cancellation) =>
        CopyLogAsync(store, atLeast, cancellation);

    /// <summary>
    /// Receives a snapshot of another member beside the store, of Raft entry <paramref name="atLeast"/> or a later one. Returns it complete, for the caller to
    /// install, and who votes after that entry or a later one. Throws if no member has one now; it is called again then.
    /// </summary>
    Task<(IncomingSnapshot Snapshot, HubConfiguration Agreed)> ReceiveAsync(NodeStore store, LogIndex atLeast, CancellationToken cancellation);

    /// <summary>Asks the leader to make this node a member. To be repeated until it is one: a question may be lost, or come in vain.</summary>
    Task RequestMembershipAsync(CancellationToken cancellation);
}

/// <summary>The state of a hub member after one Raft entry.</summary>
/// <param name="AppliedTerm">Of that entry.</param>
/// <param name="Agreed">Who votes after it or a later one.</param>
internal sealed record MemberState(StoreProgress Progress, Term AppliedTerm, HubConfiguration Agreed);

/// <summary>What a hub says of a node.</summary>
/// <param name="IsMember">True where it has a vote.</param>
/// <param name="InvitedAt">The Raft endpoint from which it may become a member; null where nobody has invited it.</param>
/// <param name="Cluster">The cluster of the hub that says so; none where it did not say.</param>
internal sealed record MembershipAnswer(bool IsMember, IPEndPoint? InvitedAt, ClusterUuid Cluster = default)
{
    /// <summary>The name that it has there, as <see cref="HubMember.Host"/>.</summary>
    public string? InvitedHost { get; init; }

    /// <summary>The Raft entry of which the leader has the state.</summary>
    internal LogIndex Applied { get; init; }

    /// <summary>An entry of the leader's term that is committed, not before the last membership change. Null if the leader cannot name one.</summary>
    internal RaftFloor? Committed { get; init; }

    internal HubMember? ApprovalOf(NodeId node) => InvitedAt is { } endpoint ? new(node, endpoint) { Host = InvitedHost } : null;

    /// <summary>False where another hub spoke: an address may have come to lead to it. Its word says nothing of a node of this cluster.</summary>
    public bool IsOf(ClusterUuid own) => own.IsNone || Cluster.IsNone || own == Cluster;
}

/// <summary>
/// This node was taken out of the hub. What it has on disk counts no more: it can be set aside, and the node can join anew, where it is invited.
/// </summary>
internal sealed class MemberRemovedException(string message) : Exception(message)
{
    internal static MemberRemovedException Restored() =>
        new("The hub was restored from a backup, and this member has the data from before. After a restart it archives that data and joins the restored hub.");
}
