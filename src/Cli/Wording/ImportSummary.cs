using Quicksilver.Cli.Import;
using Quicksilver.Core;
using static Quicksilver.Cli.Wording.English;

namespace Quicksilver.Cli.Wording;

/// <summary>The counts of <c>qs import</c>. It counts records, because a file can have several for one key.</summary>
internal sealed class ImportSummary(ImportPlan plan, ImportTally tally, bool isAtomic)
{
    public long Invalid { get; init; }

    public BatchReason Reason { get; init; }

    public long Outside { get; init; }

    /// <summary>False if it is not known which of the deleted keys were stored.</summary>
    public bool IsCompared { get; init; } = true;

    private long Deleted => tally[RowOutcome.Deleted];

    public string OfPreview(bool isRefused)
    {
        if (tally.Written == 0)
        {
            return $"qs: This would change nothing.{DescribeUnwritten()}";
        }

        var changes = ListNonZero((tally.Put, $"import {DescribePuts()}"), (Deleted, $"delete {Count(Deleted, "key")}"));
        if (isRefused)
        {
            return $"qs: This would {changes}, but it is refused.{DescribeUnwritten()}";
        }

        var advice = plan.IsDryRun ? "" : " To confirm, add --yes.";
        return $"qs: This would {changes}{DescribeTransactions()}.{DescribeUnwritten()}{Environment.NewLine}"
            + $"qs: Nothing was changed.{advice}";
    }

    public string OfResult(bool isFinished)
    {
        // A deletion in the output of 'qs watch' can be that of a whole prefix.
        var deletions = plan.DeletesMissing ? $"deleted {Count(Deleted, "key")}"
            : IsCompared ? $"applied {Count(Deleted, "deletion")}"
            : $"sent {Count(Deleted, "deletion")} of keys that may not have existed";
        var changes = ListNonZero((tally.Put, $"imported {DescribePuts()}"), (Deleted, deletions));
        if (isFinished)
        {
            return (tally.Written > 0 ? Sentence(changes + DescribeTransactions()) : "Nothing was changed.") + DescribeUnwritten();
        }

        var done = tally.Written > 0 ? $" It {changes}." : "";
        var unknown = tally.Unknown > 0 ? $" The outcome of {Count(tally.Unknown, "change")} is unknown." : "";
        return $"The import did not finish.{done}{unknown}{DescribeUnwritten()}";
    }

    private string DescribePuts()
    {
        var (added, changed) = (tally[RowOutcome.Added], tally[RowOutcome.Changed]);
        return tally[RowOutcome.Uncompared] > 0
            ? Count(tally.Put, "record")
            : $"{Count(tally.Put, "record")} ({Count(added, "new", "new")}, {Count(changed, "changed", "changed")})";
    }

    private string DescribeTransactions() => (isAtomic, Reason) switch
    {
        (true, _) => plan.DeletesMissing ? ", in one transaction" : "",
        (_, BatchReason.Asked) when !plan.DeletesMissing => "",
        (_, BatchReason.None or BatchReason.Asked) => ", in several transactions",
        _ => $", in several transactions, because {Reason.Explain()}",
    };

    private string DescribeUnwritten()
    {
        var unchanged = tally[RowOutcome.Unchanged];
        var expired = tally[RowOutcome.Expired];
        var skipped = ListNonZero(
            (Invalid, $"{Count(Invalid, plan.Unit)} that cannot be imported"),
            (expired, Count(expired, "expired record")),
            (Outside, $"{Count(Outside, "record")} outside the prefix"));
        return (unchanged > 0 ? $" {Count(unchanged, "record was", "records were")} already up to date." : "")
            + (skipped.Length > 0 ? $" Skipped {skipped}." : "");
    }
}
