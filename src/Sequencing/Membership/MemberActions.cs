using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>What came of a list of <see cref="MemberAction"/>s: the result of the last one.</summary>
internal abstract record MemberEvent
{
    /// <summary>The last action has no result of its own.</summary>
    public sealed record Done : MemberEvent;

    /// <summary>An action found the data or the votes corrupted or lost. The actions after it were not run.</summary>
    public sealed record Corrupted(Exception Why) : MemberEvent;

    /// <param name="Answer">Null if no leader answered.</param>
    public sealed record LeaderAsked(MembershipAnswer? Answer) : MemberEvent;

    /// <summary>The store has the rows of <paramref name="Source"/>, and is the state of no Raft entry until <see cref="MemberAction.BeginLog"/>.</summary>
    public sealed record LogCopied(MemberState Source) : MemberEvent;

    /// <summary>The change log of the other member does not continue the store.</summary>
    public sealed record LogUnusable : MemberEvent;

    public sealed record SnapshotReceived(MemberState Source) : MemberEvent;

    /// <summary>No member could be copied. What has arrived stays, and the next attempt continues it.</summary>
    public sealed record CopyFailed : MemberEvent;
}

/// <summary>
/// What the driver of <see cref="MemberLifecycle"/> does, in order. Each action that writes is durable when the next one starts, and the process may end between any two.
/// </summary>
internal abstract record MemberAction
{
    /// <summary>Opens the store and reads the files.</summary>
    public sealed record Open : MemberAction;

    /// <summary>Asks the members that <see cref="Formation"/> has not heard yet.</summary>
    public sealed record AskMembers : MemberAction;

    /// <summary>Writes the feature level of a new hub, then the configured members as its membership.</summary>
    public sealed record Form(int Level) : MemberAction;

    /// <summary>Yields <see cref="MemberEvent.LeaderAsked"/>.</summary>
    public sealed record AskLeader : MemberAction;

    /// <summary>Ends early if the <see cref="RaftStatus"/> or the membership changes.</summary>
    public sealed record Wait(TimeSpan Time) : MemberAction;

    public sealed record SetJoining(bool IsJoining) : MemberAction;

    public sealed record SetBehind(LogIndex? AtLeast) : MemberAction;

    public sealed record SetCommitted(RaftFloor? Entry) : MemberAction;

    /// <param name="Members">Null deletes the file.</param>
    public sealed record SetMembers(HubConfiguration? Members) : MemberAction;

    /// <summary>Tells the other members that an entry is committed.</summary>
    public sealed record TellCommitted(RaftFloor Entry) : MemberAction;

    /// <summary>
    /// One attempt to copy the change log of a member that has applied <paramref name="AtLeast"/>. Before it writes a page, it raises
    /// <see cref="MemberFacts.Committed"/> to the entry that it copies up to. Yields <see cref="MemberEvent.LogCopied"/>, <see cref="MemberEvent.LogUnusable"/> or
    /// <see cref="MemberEvent.CopyFailed"/>.
    /// </summary>
    public sealed record CopyLog(LogIndex AtLeast) : MemberAction;

    /// <summary>One attempt, which leaves the store as it is. Yields <see cref="MemberEvent.SnapshotReceived"/> or <see cref="MemberEvent.CopyFailed"/>.</summary>
    public sealed record ReceiveSnapshot(LogIndex AtLeast) : MemberAction;

    /// <summary>The received snapshot replaces the store and the Raft log in one step. The votes stay.</summary>
    public sealed record InstallSnapshot : MemberAction;

    /// <summary>The copied rows become the state after an entry, and the Raft log begins behind it, in one step. The votes stay.</summary>
    public sealed record BeginLog(MemberState Source) : MemberAction;

    public sealed record StartRaft : MemberAction;

    public sealed record StopRaft : MemberAction;

    /// <summary>Opens the Raft port at the configured address for cards and moves, until the state changes.</summary>
    public sealed record ListenForMove : MemberAction;

    public sealed record RequestPromotion : MemberAction;

    /// <summary>The node may serve requests.</summary>
    public sealed record Ready : MemberAction;

    /// <summary>Proposes the entry that gives a new hub its cluster id.</summary>
    public sealed record Initialize : MemberAction;

    /// <summary>One attempt to make <see cref="RaftStatus.HasCaughtUp"/> true.</summary>
    public sealed record Synchronize : MemberAction;

    /// <summary>Closes the store and moves the data away. A node that serves requests cannot do that: it ends, and does it at its next start.</summary>
    public sealed record Archive(Exception Why) : MemberAction;

    /// <summary>Tells the operator that only a repair helps. A node that serves requests ends instead.</summary>
    public sealed record DemandRepair(Exception Why) : MemberAction;

    /// <param name="Member">Whom the notice is about, if not this node.</param>
    public sealed record Report(MemberNotice Notice, HubMember? Member = null) : MemberAction;

    /// <summary>The process ends.</summary>
    public sealed record End(Exception Why) : MemberAction;
}

/// <summary>Why a node waits.</summary>
internal enum MemberNotice
{
    Unspecified = 0,
    MembersMissing,
    FormedWithoutIt,
    NoLeaderAnswers,
    NotApproved,
    ApprovedElsewhere,
    HubRestored,
    Misplaced,
}
