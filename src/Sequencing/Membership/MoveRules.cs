using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>What <c>qs hub move</c> does.</summary>
/// <param name="Moves">Each member that moves, as the Raft membership names it, with its new address.</param>
/// <param name="Silent">The members that answer at no address.</param>
/// <param name="Refusal">Why no member moves; null if the moves are safe.</param>
internal sealed record MoveVerdict(IReadOnlyList<(HubMember Member, HubMember To)> Moves, IReadOnlyList<NodeId> Silent, string? Refusal = null);

/// <summary>
/// Decides which members move. Each member names its own address, in its <c>Hub:Members</c>. Invariant: a member is one process, and an
/// address leads to one member. Otherwise copies of the data could form a second hub, or one disk could count twice for a majority.
/// </summary>
internal static class MoveRules
{
    /// <param name="cards">The answers of this hub's members, at the addresses that they had and at the configured ones.</param>
    public static MoveVerdict Judge(HubConfiguration membership, MemberAddresses addresses, IReadOnlyList<MemberCard> cards)
    {
        List<(HubMember Member, HubMember To)> moves = [];
        List<NodeId> silent = [];
        foreach (var member in membership.Members)
        {
            switch (cards.Where(card => card.Node == member.Node).DistinctBy(card => (card.Gateway, card.Configured)).ToList())
            {
                case []:
                    silent.Add(member.Node);
                    break;
                case [var one, var other, ..]:
                    return Refuse(
                        $"'{member.Node}' runs twice, at {one.Gateway} and at {other.Gateway}. Stop the old process, and delete its data "
                        + "directory. To make a second cluster, use 'qs restore --copy'.");
                case [{ Configured: null }]:
                    return Refuse($"'{member.Node}' reports no valid address of its own. Check its Hub:Members, and restart it.");
                case [{ Configured: { } to }] when to != addresses.Of(member):
                    moves.Add((member, to));
                    break;
            }
        }

        // A member that has not heard of the moves yet still uses the earlier addresses.
        var taken = membership.Members.Concat(membership.Invited).Concat(addresses.Moves.SelectMany(move => new[] { move.From, move.To }))
            .Where(other => membership.Members.Concat(membership.Invited).Any(member => member.Node == other.Node))
            .Concat(moves.Select(move => move.To)).ToList();
        foreach (var (member, to) in moves)
        {
            if (taken.Find(other => other.Node != member.Node && other.Address.Equals(to.Address)) is { } owner)
            {
                return Refuse(
                    $"'{member.Node}' cannot move to {to.EndpointText}, which is or was the address of '{owner.Node}'. "
                    + $"Give '{member.Node}' another Raft port in Hub:Members, and restart the members. "
                    + "If it was set up by init or join, repeat that command with another --raft-port instead.");
            }
        }

        return new(moves, silent);
    }

    private static MoveVerdict Refuse(string why) => new([], [], why);
}
