using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>What an operator or a learner asks of the leader.</summary>
internal abstract record MembershipChange
{
    /// <summary>Lets a node join from an endpoint.</summary>
    public sealed record Approve(HubMember Node) : MembershipChange;

    /// <summary>Makes a learner a voter.</summary>
    /// <param name="SupportedLevel">The highest feature level that its build can apply.</param>
    /// <param name="At">Where it has caught up; null before that.</param>
    public sealed record Promote(NodeId Node, int SupportedLevel, HubMember? At = null) : MembershipChange;

    /// <param name="Rejoins">True for a repair: the node is approved to join again. False also cancels an approval.</param>
    /// <param name="Force">Even if the member responds.</param>
    public sealed record Remove(NodeId Node, bool Rejoins, bool Force) : MembershipChange;

    /// <param name="To">Null for any other member.</param>
    public sealed record Transfer(NodeId? To) : MembershipChange;
}

/// <summary>What the leader knows after a read barrier.</summary>
/// <param name="Responding">The voters that answer now, with the leader.</param>
/// <param name="Configured">The leader's <c>Hub:Members</c>.</param>
internal sealed record LeaderView(NodeId Self, HubConfiguration Applied, int FeatureLevel, IReadOnlySet<NodeId> Responding, IReadOnlyList<HubMember> Configured)
{
    /// <inheritdoc cref="MemberAddresses.Of"/>
    public Func<HubMember, HubMember> AddressOf { get; init; } = static member => member;

    /// <summary>See <see cref="SetupAdvice"/>.</summary>
    public string? Setup { get; init; }
}

internal abstract record ChangeVerdict
{
    /// <summary>The membership is as requested already.</summary>
    public sealed record Done : ChangeVerdict;

    /// <param name="Why">For people.</param>
    public sealed record Rejected(string Why) : ChangeVerdict;

    /// <summary>The leader appends this membership. Its voters differ from the applied ones by one at most.</summary>
    public sealed record Append(HubConfiguration Next) : ChangeVerdict;

    /// <summary>The leader transfers its leadership. For a removal, the next leader is asked again.</summary>
    public sealed record Resign : ChangeVerdict;
}

/// <summary>The one place that decides whether the membership may change. Raft keeps a change safe; these rules keep it from being a mistake.</summary>
internal static class MembershipRules
{
    public static ChangeVerdict Judge(MembershipChange change, LeaderView view) => change switch
    {
        MembershipChange.Approve approve => Approve(approve.Node, view),
        MembershipChange.Promote promote => Promote(promote, view),
        MembershipChange.Remove remove => Remove(remove, view),
        MembershipChange.Transfer transfer => Transfer(transfer.To, view),
        _ => throw new ArgumentOutOfRangeException(nameof(change)),
    };

    private static ChangeVerdict Approve(HubMember node, LeaderView view)
    {
        var applied = view.Applied;
        if (applied.Members.Select(view.AddressOf).Contains(node) || applied.Invited.Contains(node))
        {
            return new ChangeVerdict.Done();
        }

        if (applied.Members.FirstOrDefault(member => member.Node == node.Node) is { } moved)
        {
            return Reject($"'{moved.Node}' is a member at {view.AddressOf(moved).EndpointText}. If it runs with its data at {node.EndpointText}, "
                + $"use 'qs hub move'. Otherwise remove it first ('qs hub remove {moved.Node}').");
        }

        var others = applied.Members.Concat(applied.Invited).Where(other => other.Node != node.Node).DistinctBy(other => other.Node).ToList();
        if (others.Find(other => other.Address.Equals(node.Address) || view.AddressOf(other).Address.Equals(node.Address)) is { } owner)
        {
            return Reject($"{node.EndpointText} is in use by '{owner.Node}'. Use another endpoint for '{node.Node}', or remove '{owner.Node}' first ('qs hub remove {owner.Node}').");
        }

        // A member may be unable to read a DNS name, or to count the votes of more than three members.
        if (view.FeatureLevel < FeatureLevels.LowestWritable)
        {
            return Reject($"'{node.Node}' cannot join until the hub has raised its feature level from {view.FeatureLevel}. "
                + "Run 'qs hub upgrade', which says what is missing.");
        }

        return RejectIfFull(node.Node, others) ?? (ChangeVerdict)new ChangeVerdict.Append(applied with { Invited = [.. Without(applied.Invited, node.Node), node] });
    }

    private static ChangeVerdict Promote(MembershipChange.Promote promote, LeaderView view)
    {
        var (applied, name) = (view.Applied, promote.Node);
        if (applied.Has(name))
        {
            return new ChangeVerdict.Done();
        }

        if (applied.Invited.FirstOrDefault(member => member.Node == name && (promote.At ?? member) == member) is not { } node)
        {
            return Reject($"'{name}' is not approved to join the hub. Run 'qs hub add {name} --endpoint HOST:PORT'.");
        }

        // The baseline counts too, because the entry that raises the hub to it may be in flight.
        if (Math.Max(view.FeatureLevel, FeatureLevels.Baseline) is var level && promote.SupportedLevel < level)
        {
            return Reject($"'{name}' runs a version that cannot apply feature level {level}. Upgrade it.");
        }

        // The voters that respond are a majority now, so with the learner they are one afterwards.
        return RejectIfFull(name, applied.Members)
            ?? (ChangeVerdict)new ChangeVerdict.Append(applied with { Members = [.. applied.Members, node], Invited = Without(applied.Invited, name) });
    }

    private static ChangeVerdict.Rejected? RejectIfFull(NodeId node, IReadOnlyList<HubMember> others) =>
        others.Count >= HubSize.Max ? Reject(HubSize.Refusal(node, others)) : null;

    private static ChangeVerdict Remove(MembershipChange.Remove remove, LeaderView view)
    {
        var (applied, name) = (view.Applied, remove.Node);
        if (applied.Members.Concat(applied.Invited).Concat(view.Configured).FirstOrDefault(member => member.Node == name) is not { } node)
        {
            return NotAMember(name, applied);
        }

        if (!applied.Has(name))
        {
            return remove.Rejoins ? Approve(node, view)
                : applied.Invited.Contains(node) ? new ChangeVerdict.Append(applied with { Invited = Without(applied.Invited, name) })
                : new ChangeVerdict.Done();
        }

        // One entry removes and approves, so no crash can leave a repaired node without its approval.
        var invited = Without(applied.Invited, name);
        var next = applied with { Members = Without(applied.Members, name), Invited = remove.Rejoins ? [.. invited, view.AddressOf(node)] : invited };
        if (next.Members.Count < 2)
        {
            return Reject($"The hub has {applied.Members.Count} members; removing '{name}' could lose acknowledged writes. "
                + $"Add another member first: {SetupAdvice.AddMember(view.Setup)}.");
        }

        if (!VotingRules.IsMajority(next, member => view.Responding.Contains(member.Node)))
        {
            var silent = next.Members.First(member => !view.Responding.Contains(member.Node)).Node;
            return Reject($"Member '{silent}' does not respond. Without '{name}' and '{silent}' the hub has no majority. "
                + $"Start '{silent}' first. If its machine is gone for good, {SetupAdvice.ReplaceMember(view.Setup, silent.Value)}.");
        }

        if (!remove.Force && view.Responding.Contains(name))
        {
            return Reject($"'{name}' is healthy{(remove.Rejoins ? " and needs no repair. To rebuild" : ". To remove")} it anyway, use --force.");
        }

        return name == view.Self ? new ChangeVerdict.Resign() : new ChangeVerdict.Append(next);
    }

    private static ChangeVerdict Transfer(NodeId? to, LeaderView view)
    {
        if (to == view.Self)
        {
            return new ChangeVerdict.Done();
        }

        if (to is { } name && !view.Applied.Has(name))
        {
            return NotAMember(name, view.Applied);
        }

        var heirs = view.Applied.Members.Select(member => member.Node).Where(node => node != view.Self && (to ?? node) == node).ToList();
        if (heirs.Count == 0)
        {
            return Reject("A hub of one has no other member to transfer leadership to.");
        }

        return heirs.Exists(view.Responding.Contains)
            ? new ChangeVerdict.Resign()
            : Reject($"{string.Join(" and ", heirs.Select(heir => $"'{heir}'"))} cannot take over leadership: no response, or not connected to the leader. Start it first.");
    }

    private static ChangeVerdict.Rejected NotAMember(NodeId node, HubConfiguration applied) =>
        Reject($"'{node}' is not a member of the hub; its members are {string.Join(", ", applied.Members.Select(member => member.Node))}.");

    private static ChangeVerdict.Rejected Reject(string why) => new(why);

    private static HubMember[] Without(IEnumerable<HubMember> members, NodeId node) => [.. members.Where(member => member.Node != node)];
}
