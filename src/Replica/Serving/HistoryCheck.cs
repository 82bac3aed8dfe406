using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Decides whether a node takes a write, by the history that the write names and the restores that the node knows of.</summary>
internal static class HistoryCheck
{
    /// <summary>Null if the write is taken. The context of a refusal tells the sender in which history to try again.</summary>
    /// <param name="newest">Of the node's fence: the history that the write is passed on with.</param>
    public static (CommitOutcome Outcome, AnswerContext Context)? RefusalOf(NodeContext node, HistoryId wanted, HistoryId newest)
    {
        var (fence, progress) = (node.Store.Fence, node.Store.Progress);
        var heard = node.Role == NodeRole.Hub ? fence.Heard : fence.Unconfirmed;
        if (heard is not null && (node.Role == NodeRole.Hub || wanted != heard.History))
        {
            // The new history is not named: a session that moved there could not read here any more, and the restore may be a mistake.
            var fenced = CommitOutcome.UnavailableBecause($"'{node.Node}' takes no writes: {heard.Report}. {heard.Advice}");
            return (fenced, node.Answer(progress));
        }

        if (wanted.IsNone || wanted.IsSameAs(newest))
        {
            return null;
        }

        var context = node.Answer(progress) with { Cluster = fence.Cluster, Position = fence.Tell(progress) };
        if (fence.IsDismissed(wanted))
        {
            var dismissed = CommitOutcome.UnavailableBecause(
                $"the write is for history {wanted} of a restore that was dismissed; start a new session");
            return (dismissed, context with { Dismissed = wanted });
        }

        if (newest.IsNone)
        {
            return (CommitOutcome.UnavailableBecause($"'{node.Node}' has no data yet"), context);
        }

        var why = newest.Replaces(wanted)
            ? "the hub was restored from a backup, and the write is for the history before that"
            : $"the write is for history {wanted} of a restored hub, which '{node.Node}' has not heard of";
        return (CommitOutcome.UnavailableBecause(why), context);
    }
}
