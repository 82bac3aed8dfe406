using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The rules of Raft that depend on the membership. docs/internals/design/hub-membership.md argues them. <see cref="HubCluster"/> applies them to the library, and the
/// simulation to its own Raft.
/// </summary>
internal static class VotingRules
{
    /// <summary>A member uses the newest membership in its log, committed or not (dissertation, 4.1). If the entry is truncated, the previous one counts again.</summary>
    /// <param name="inLog">Of the last configuration entry of the log. After a copy it can be older than the applied membership.</param>
    public static HubConfiguration Latest(HubConfiguration? inLog, HubConfiguration applied) => inLog is not null && inLog.AsOf > applied.AsOf ? inLog : applied;

    public static bool IsMajority(HubConfiguration voters, Func<HubMember, bool> counts) => 2 * voters.Members.Count(counts) > voters.Members.Count;

    /// <summary>The last entry that a majority has.</summary>
    /// <param name="matches">For each voter the last entry that it has acknowledged; sorted on return.</param>
    public static LogIndex HeldByMajority(Span<long> matches)
    {
        matches.Sort();
        return matches.IsEmpty ? LogIndex.None : new(matches[(matches.Length - 1) / 2]);
    }

    /// <summary>
    /// A candidate must have all that the voter knows to be committed, also what the voter's own log lacks. So a repaired member does not vote for a candidate that
    /// missed its removal, and would count the vote as that of the member before the repair.
    /// </summary>
    /// <param name="last">The last entry of the candidate's log.</param>
    public static bool MayLead(RaftFloor last, RaftFloor knownCommitted, HubConfiguration applied) =>
        last.Term.Value >= knownCommitted.Term.Value && last.Index >= knownCommitted.Index && last.Index >= applied.AsOf;

    /// <summary>
    /// The term in which a member starts. It is not before that of a committed entry, so a repaired member rejects a leader that missed its removal. A hub of one
    /// starts a new term, because it leads without an election.
    /// </summary>
    public static Term FirstTerm(Term stored, RaftFloor knownCommitted, bool leadsAlone) => new(Math.Max(stored.Value, knownCommitted.Term.Value) + (leadsAlone ? 1 : 0));
}
