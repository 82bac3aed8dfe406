using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Cli.Wording.English;

namespace Quicksilver.Cli.Wording;

/// <summary>The last lines of <c>qs undo</c>.</summary>
internal static class UndoSummary
{
    public static string OfPreview(UndoPlan plan, int expired = 0)
    {
        if (plan.Steps.Count == 0)
        {
            return plan.Lost.Count + plan.LostPrefixes.Count > 0
                ? "qs: No key can be restored."
                : $"qs: There is nothing to undo since revision {plan.To}.";
        }

        var deleted = plan.Steps.Count(step => step.Version is null) + expired;
        var others = plan.Steps.Count - deleted;
        var changes = ListNonZero(
            (others, $"roll back {Count(others, "key")} to revision {plan.To}"), (deleted, $"delete {Count(deleted, "key")}"));
        var options = plan.Steps.Count > Limits.MaxBulkMutations ? "--yes --in-parts" : "--yes";
        return $"qs: This would {changes}. Nothing was changed.{Environment.NewLine}"
            + $"qs: To confirm, add {options} --if-unchanged-since {plan.Seen}";
    }

    /// <summary>For an undo that has written a key.</summary>
    /// <param name="expired">The keys whose earlier values did not come back.</param>
    public static string OfResult(IKeyspace keyspace, UndoPlan plan, UndoResult result, List<Key> expired)
    {
        var parts = result.Transactions > 1 ? $", in {result.Transactions} transactions" : "";
        var committed = $"Committed at revision {result.Revision}{parts}.";
        var general = $"Rolled back {Count(result.Keys, "key")} in '{keyspace.Name}'. {committed}";

        // Staged keys get the values of the stable copy.
        var mayBeStaged = RolloutNames.AsNext(keyspace.Name.Value) is not null;
        if (mayBeStaged || result.Transactions > 1 || result.Keys != plan.Steps.Count)
        {
            return general;
        }

        if (expired is [var first, .. var more])
        {
            var absent = $"{Count(expired.Count, "of them does", "of them do")} not exist now ('{first}'{(more is [] ? "" : ", ...")})";
            return $"{general} {absent}. Values that have expired do not come back.";
        }

        var restored = plan.Steps.Count(step => step.Version is not null);
        var deleted = result.Keys - restored;
        var changes = ListNonZero(
            (restored, $"restored {Count(restored, "key to its value", "keys to their values")} at revision {plan.To}"),
            (deleted, $"deleted {Count(deleted, "key")}"));
        return $"{Sentence(changes)} {committed}";
    }
}
