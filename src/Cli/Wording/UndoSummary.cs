using Quicksilver.Cli.Commands;
using Quicksilver.Client;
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
        var options = plan.Steps.Count > Limits.MaxConditions ? "--yes --in-parts" : "--yes";
        return $"qs: This would {changes}. Nothing was changed.{Environment.NewLine}"
            + $"qs: To confirm, add {options} --if-unchanged-since {plan.Seen}";
    }

    /// <summary>For an undo that has written a key. It names restored values only if it has seen that their keys exist.</summary>
    public static async Task<string> OfResultAsync(Invocation run, IKeyspace keyspace, UndoPlan plan, UndoResult result)
    {
        var parts = result.Transactions > 1 ? $", in {result.Transactions} transactions" : "";
        var committed = $"Committed at revision {result.Revision}{parts}.";
        var general = $"Rolled back {Count(result.Keys, "key")} in '{keyspace.Name}'. {committed}";

        // Staged keys get the values of the stable copy. Their push should not wait for the read below.
        var mayBeStaged = RolloutNames.AsNext(keyspace.Name.Value) is not null;
        if (mayBeStaged || result.Transactions > 1 || result.Keys != plan.Steps.Count)
        {
            return general;
        }

        Key[] restored = [.. plan.Steps.Where(step => step.Version is not null).Select(step => step.Key)];
        try
        {
            // An undo deletes a key whose earlier value has expired, and its result does not say so.
            if (await FindAbsentAsync(keyspace, restored, run.Cancellation) is [var first, .. var more])
            {
                var absent = $"{Count(more.Length + 1, "of them does", "of them do")} not exist now ('{first}'{(more is [] ? "" : ", ...")})";
                return $"{general} {absent}. Values that have expired do not come back.";
            }
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            // The undo is committed, so a failed read must not fail the command.
            return general;
        }

        var deleted = result.Keys - restored.Length;
        var changes = ListNonZero(
            (restored.Length, $"restored {Count(restored.Length, "key to its value", "keys to their values")} at revision {plan.To}"),
            (deleted, $"deleted {Count(deleted, "key")}"));
        return $"{Sentence(changes)} {committed}";
    }

    private static async Task<Key[]> FindAbsentAsync(IKeyspace keyspace, Key[] keys, CancellationToken cancellation)
    {
        if (keys.Length == 0)
        {
            return [];
        }

        var entries = await keyspace.GetManyAsync(keys, ReadOptions.Session with { WithLargeValues = false }, cancellation);
        return [.. keys.Where((_, index) => entries[index] is null)];
    }
}
