using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The states of <see cref="MemberLifecycle"/>. docs/internals/design/hub-membership.md has the diagram.</summary>
internal enum LifecycleState
{
    /// <summary>The data directory has not been read yet.</summary>
    Opening = 0,

    /// <summary>Has no data, and asks the configured members whether the hub is new.</summary>
    Forming,

    /// <summary>Is not a member of its hub, and waits for <c>qs hub add</c>.</summary>
    AwaitingApproval,

    /// <summary>Copies the state of another member, and takes no part in Raft meanwhile.</summary>
    Copying,

    /// <summary>Has a complete copy, follows the leader and grants votes. It is never a candidate, and asks to be promoted.</summary>
    Learner,

    Voter,

    /// <summary>The hub may count on this member, which has lost its data or its votes. It takes no part until it is removed.</summary>
    AwaitingRepair,

    /// <summary>The hub has removed this member. Its data is archived.</summary>
    Removed,

    /// <summary>Has heard that the hub was restored. It takes no part in Raft, serves reads, and looks for the restored hub.</summary>
    Fenced,

    /// <summary>Is not at the address that its hub knows. It takes no part in Raft, serves reads, and waits for <c>qs hub move</c>.</summary>
    AwaitingMove,
}

/// <summary>What a member's Raft reports; the default while it does not run.</summary>
/// <param name="HasLeader">True also if this member leads.</param>
/// <param name="Leaderless">For how long it has had no leader.</param>
/// <param name="HasCaughtUp">As <see cref="HubEngine.HasCaughtUp"/>.</param>
/// <param name="Missing">The entry up to which the leader has truncated its log, if this member lacks it. Raft takes no more part then.</param>
internal readonly record struct RaftStatus(bool IsLeader, bool HasLeader, TimeSpan Leaderless, bool HasCaughtUp, RaftFloor? Missing);

/// <summary>The files, the store and the Raft of a node at one moment. The driver reads them anew for each event.</summary>
internal sealed record MemberFacts
{
    public StoreProgress Store { get; init; } = StoreProgress.Empty;

    /// <inheritdoc cref="MemberStorage.Agreed"/>
    public HubConfiguration Members { get; init; } = new([], LogIndex.None);

    /// <inheritdoc cref="MemberFiles.IsJoining"/>
    public bool IsJoining { get; init; }

    /// <inheritdoc cref="MemberFiles.Behind"/>
    public LogIndex? Behind { get; init; }

    /// <inheritdoc cref="MemberFiles.Committed"/>
    public RaftFloor? Committed { get; init; }

    /// <summary>True if the hub was restored from a backup, and the store has data from before.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>True if this voter does not listen at the address that its hub knows, or cannot.</summary>
    public bool IsMisplaced { get; init; }

    /// <summary>False if there is certainly no other member to ask.</summary>
    public bool HasOthers { get; init; }

    public RaftStatus Raft { get; init; }

    public bool HasData => !Store.Cluster.IsNone;

    /// <summary>False until the node first takes part in Raft. Until then it has promised nothing.</summary>
    public bool HasMembers => Members.Members.Count > 0;
}
