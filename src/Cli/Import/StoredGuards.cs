using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Reads the guards of a keyspace for a command that checks them before it writes.</summary>
internal static class StoredGuards
{
    /// <summary>Their row; empty if there are none, or if the credentials may not read them.</summary>
    /// <param name="ifHidden">What follows from the latter, for the message.</param>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(Invocation run, KeyspaceName keyspace, string ifHidden)
    {
        var row = await GuardReads.ReadRowAsync(run.Client, keyspace, run.IsOfPrincipal, run.Cancellation);
        if (row is null && run.IsOfPrincipal)
        {
            await run.Errors.WriteLineAsync(
                $"qs: The cluster has no guards, or these credentials lack --read {DeleteLimits.GuardsKeyspace}. Without that right, {ifHidden}.");
        }

        return row.GetValueOrDefault();
    }

    /// <summary>Throws what the hub would answer to the first value of a list that a guard refuses.</summary>
    public static async Task CheckAsync(Invocation run, KeyspaceName keyspace, ListWriter list)
    {
        var row = await ReadAsync(run, keyspace, "only the hub checks values, for each transaction");
        if (GuardRule.OfStored(row.Span) is not { } rule || (rule with { Deletes = null, DeletedPercent = null }).IsEmpty)
        {
            return;
        }

        await list.PreviewAsync(change =>
        {
            if (change.IsPut && Judge(rule, change.Mutation.Value.Span, change.StoredBytes) is { } breach)
            {
                throw new QuicksilverException(
                    QuicksilverErrorCode.GuardRefused,
                    $"The guard '{GuardRule.WordOf(breach.Kind)}' of keyspace '{keyspace}' refuses this: the value of "
                    + $"'{Names.Shown(change.Key.ToString())}' {breach.Text}. Nothing was changed. "
                    + "If it is meant, repeat it with --override-guard", WriteOutcome.NotCommitted);
            }
        });
    }

    /// <param name="storedBytes">The length of the value that it replaces; null if there is none.</param>
    public static GuardBreach? Judge(GuardRule rule, ReadOnlySpan<byte> value, int? storedBytes)
    {
        // If the work is not enough there is no answer, and the hub gives one.
        var work = Limits.MaxGuardWork;
        var breach = value.Length > Limits.MaxValueBytes ? rule.JudgeLarge() : rule.Judge(value, ref work);
        if (breach is not null && work >= 0)
        {
            return breach;
        }

        return storedBytes is { } before && rule.IsTooMuch(before, value.Length)
            ? new(GuardKind.SizeChange, $"has {value.Length} bytes, and had {before}")
            : null;
    }
}
