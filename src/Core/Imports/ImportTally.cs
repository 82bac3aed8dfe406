using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Counts the rows of an import whose outcome is final.</summary>
internal sealed class ImportTally(Action<ListChange>? onRow)
{
    private readonly long[] _counts = new long[Enum.GetValues<RowOutcome>().Length];

    public long this[RowOutcome outcome] => _counts[(int)outcome];

    public long Put => this[RowOutcome.Added] + this[RowOutcome.Changed] + this[RowOutcome.Uncompared];

    public long Written => Put + this[RowOutcome.Deleted];

    /// <summary>Rows of transactions whose outcome is not known.</summary>
    public long Unknown { get; set; }

    /// <summary>Transactions that have taken a revision.</summary>
    public long Transactions { get; private set; }

    /// <summary>The newest revision that the hub has answered with; none if nothing was sent.</summary>
    public Revision Revision { get; private set; }

    public void Add(ListChange row)
    {
        _counts[(int)row.Outcome]++;
        onRow?.Invoke(row);
    }

    /// <summary>Counts rows that were not sent, because a later row has their key.</summary>
    public void AddSuperseded(long rows) => _counts[(int)RowOutcome.Unchanged] += rows;

    /// <summary>Takes back the count of a row that was skipped, and that is sent after all.</summary>
    public void Reopen() => _counts[(int)RowOutcome.Unchanged]--;

    public void Add(IEnumerable<ListChange> rows, CommitResult result)
    {
        Revision = result.Revision > Revision ? result.Revision : Revision;
        Transactions += result.Status == CommitStatus.Committed ? 1 : 0;
        foreach (var row in rows)
        {
            row.Outcome = result.Status == CommitStatus.Unchanged ? RowOutcome.Unchanged : row.Outcome;
            Add(row);
        }
    }
}
