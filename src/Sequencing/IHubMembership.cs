using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The voting members after all entries up to one.</summary>
/// <param name="AsOf">A Raft entry up to which every change of the members is in; the last change may be earlier.</param>
internal sealed record HubConfiguration(IReadOnlyList<HubMember> Members, LogIndex AsOf)
{
    /// <summary>Nodes that may become members; also a member that is to come back as a new one after its removal.</summary>
    public IReadOnlyList<HubMember> Invited { get; init; } = [];

    internal bool Has(NodeId voter) => Members.Any(member => member.Node == voter);
}

/// <summary>How many members a hub may have (docs/internals/design/hub-membership.md).</summary>
internal static class HubSize
{
    public const int Max = 5;

    /// <summary>For people: why a node cannot be one more.</summary>
    public static string Refusal(NodeId newcomer, IEnumerable<HubMember> others) =>
        $"A hub has at most {Max} members: '{newcomer}' cannot join {string.Join(", ", others.Select(member => $"'{member.Node}'"))}. "
        + "Remove one first ('qs hub remove NODE', which also cancels a pending member).";
}

/// <summary>
/// Who votes in the hub, and the ways to change it: one change at a time. Any thread may call. A change that returns a text certainly
/// did not happen; any exception means that it may have happened, or may still.
/// </summary>
internal interface IHubMembership
{
    /// <summary>The voting members as this member has applied them.</summary>
    HubConfiguration Agreed { get; }

    /// <summary>
    /// Where this member leads: begins to make an invited node a voting member, unless that is under way. Does not wait for it.
    /// </summary>
    void BeginAdd(NodeId node);

    /// <summary>
    /// Where this member leads: lets a node ask to become a member, from that endpoint. A majority remembers it until the node is one,
    /// or it is withdrawn. Returns null when that is so, or the node is a member at that endpoint.
    /// </summary>
    Task<string?> InviteAsync(HubMember newcomer, CancellationToken cancellation);

    /// <summary>
    /// Where this member leads: takes the vote from another member, and waits until a majority has agreed. Returns null then. A node
    /// that has no vote loses its invitation, or gets one, likewise.
    /// </summary>
    /// <param name="invite">True where the node is to come back as a new member; false takes an invitation back that it has.</param>
    Task<string?> RemoveAsync(NodeId node, bool invite, CancellationToken cancellation);

    /// <summary>True for members, for those invited, and for nodes that are configured as members.</summary>
    bool Knows(NodeId node);

    /// <summary>
    /// Where this member leads: takes nothing new for a moment, finishes what it took, gives up the leadership and does not stand
    /// until another leads, at most 2 s. It may lead again later. Returns null where it leads no more.
    /// </summary>
    Task<string?> HandOverAsync(CancellationToken cancellation);

    /// <summary>
    /// Begins to leave the next election to others: until another than the present leader leads, at most 2 s. Votes all the same. Does not wait.
    /// </summary>
    void BeginStandAside();

    /// <summary><see cref="Agreed"/>, as of the last entry that this member has applied.</summary>
    internal HubConfiguration AgreedNow => Agreed;

    /// <summary>The members at the addresses that they have now.</summary>
    internal IReadOnlyList<HubMember> Locate(IReadOnlyList<HubMember> members) => members;

    /// <summary>The members and joining nodes whose Raft ports this member does not reach, each with a sentence that says so.</summary>
    internal IReadOnlyList<(NodeId Node, string Text)> Unreached => [];

    /// <inheritdoc cref="MemberMover.MoveAsync"/>
    internal Task<MoveVerdict> MoveAsync(CancellationToken cancellation);

    /// <summary>The last entry that this member knows to be committed; null if there is none.</summary>
    internal RaftFloor? Committed => null;

    /// <summary>On the leader: judges a change by <see cref="MembershipRules"/> and carries it out. Returns null then, or why it was rejected.</summary>
    /// <param name="askToAbstain">Has another member leave the next election to a named successor.</param>
    internal Task<string?> ChangeAsync(MembershipChange change, Func<NodeId, Task> askToAbstain, CancellationToken cancellation) => change switch
    {
        MembershipChange.Approve approve => InviteAsync(approve.Node, cancellation),
        MembershipChange.Remove remove => RemoveAsync(remove.Node, remove.Rejoins, cancellation),
        _ => HandOverAsync(cancellation),
    };

    /// <summary>As <see cref="BeginAdd"/>. Returns why the node cannot be promoted, or null.</summary>
    internal string? BeginPromotion(MembershipChange.Promote promote)
    {
        BeginAdd(promote.Node);
        return null;
    }

    /// <summary>On the leader: as <see cref="TimeCorrector.CorrectAsync"/>.</summary>
    internal Task<TimeVerdict> CorrectTimeAsync(LogTime caller, CancellationToken cancellation);

    /// <summary>On the leader: runs work after a read barrier, while the membership does not change.</summary>
    internal Task<T> AloneAsync<T>(Func<Task<T>> work, CancellationToken cancellation) => work();
}
