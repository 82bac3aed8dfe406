using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>Reads and writes the rows of an <see cref="Inventory"/>. The runs of other inputs may write them at the same time.</summary>
internal sealed class InventoryStore(IKeyspace keyspace, ApplyRequest request)
{
    /// <summary>So many full rows fit one read, and one transaction.</summary>
    private const int RowsPerRead = 8, RowsPerWrite = 3;

    private const int MaxAttempts = 20;

    private readonly Entry?[] _rows = new Entry?[InventoryRows.Count];

    /// <summary>What is still to be written, by row.</summary>
    private Dictionary<int, Dictionary<ulong, AppliedKey?>> _pending = [];

    /// <summary>After a read barrier, and before the keys, so that it is never newer than they are.</summary>
    public async Task<Inventory> ReadAsync(CancellationToken cancellation)
    {
        try
        {
            await LoadAsync(Enumerable.Range(0, _rows.Length), ReadOptions.Session, cancellation);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            // The caller has read the prefix, so this is a node of the last release, whose hub has no inventories.
        }

        return new(Enumerable.Range(0, _rows.Length).SelectMany(ItemsOf));
    }

    public void Change(Dictionary<ulong, AppliedKey?> changes) => _pending = changes
        .GroupBy(change => (int)(change.Key % InventoryRows.Count)).ToDictionary(row => row.Key, row => row.ToDictionary());

    /// <summary>Commits all changes of a plan, and the inventory with them if that is possible.</summary>
    public async ValueTask<CommitResult> CommitWithAsync(
        IReadOnlyList<Condition> conditions, IReadOnlyList<Mutation> mutations, WriteOptions options, CancellationToken cancellation)
    {
        List<Condition> allConditions = [.. conditions, .. _pending.Keys.Select(ConditionOf)];
        List<Mutation> all = [.. mutations, .. _pending.Keys.Select(MutationOf)];
        try
        {
            if (FitOrdinary(allConditions, all) && await keyspace.CommitAsync(allConditions, all, options, cancellation) is var result
                && (result.Status != CommitStatus.ConditionFailed || result.FailedCondition < conditions.Count))
            {
                _pending.Clear();
                return result;
            }
        }
        catch (QuicksilverException e) when (MayBeOfOldHub(e))
        {
            // If the keys are at fault, their own transaction says so.
        }

        return await keyspace.CommitAsync(conditions, mutations, options, cancellation);
    }

    /// <summary>Writes what is left, after the keys. Below feature level 10 it writes nothing.</summary>
    public async Task WriteAsync(WriteOptions options, CancellationToken cancellation)
    {
        try
        {
            for (var conflicts = 0; _pending.Count > 0;)
            {
                var mutations = _pending.Keys.ToDictionary(row => row, MutationOf);
                var isSmall = mutations.Values.Sum(row => (long)row.Value.Length) <= RowsPerWrite * Limits.MaxValueBytes;
                foreach (var rows in mutations.Keys.Chunk(isSmall ? InventoryRows.Count : RowsPerWrite))
                {
                    var result = await keyspace.CommitAsync(
                        Array.ConvertAll(rows, ConditionOf), Array.ConvertAll(rows, row => mutations[row]), options, cancellation);
                    if (result.Status != CommitStatus.ConditionFailed)
                    {
                        Array.ForEach(rows, row => _pending.Remove(row));
                    }
                }

                if (_pending.Count > 0 && ++conflicts == MaxAttempts)
                {
                    throw new QuicksilverException(QuicksilverErrorCode.Overloaded, "Other runs of this owner keep writing it.");
                }

                await LoadAsync(_pending.Keys, ReadOptions.Linearizable, cancellation);
            }
        }
        catch (QuicksilverException e) when (MayBeOfOldHub(e) && Array.TrueForAll(_rows, row => row is null))
        {
            // The next plan that creates a key warns of this.
        }
        catch (QuicksilverException e)
        {
            throw new QuicksilverException(
                e.Code, $"The keys are applied, but their inventory was not updated ({e.Code}), so the next run may misjudge drift. "
                    + "Run the command again with the same files.", WriteOutcome.Committed, e);
        }
    }

    /// <summary>A node of the last release takes a row for an invalid key, or for one outside of the caller's prefix.</summary>
    private static bool MayBeOfOldHub(QuicksilverException e) => e.Outcome != WriteOutcome.Unknown
        && (e.Code is QuicksilverErrorCode.InvalidRequest or QuicksilverErrorCode.AccessDenied || e.Reasons.HasFlag(ErrorReasons.NeedsBulk));

    private static bool FitOrdinary(List<Condition> conditions, List<Mutation> mutations)
    {
        TransactionSize size = default;
        conditions.ForEach(condition => size.Add(condition));
        mutations.ForEach(mutation => size.Add(mutation));
        return size.FitsOrdinary;
    }

    private Task LoadAsync(IEnumerable<int> rows, ReadOptions options, CancellationToken cancellation) =>
        Task.WhenAll(rows.Chunk(RowsPerRead).Select(async chunk =>
        {
            foreach (var (row, entry) in chunk.Zip(await keyspace.GetManyAsync(Array.ConvertAll(chunk, KeyOf), options, cancellation)))
            {
                _rows[row] = entry;
            }
        }));

    private Key KeyOf(int row) => InventoryRows.KeyOf(request.Owner, row, Encoding.UTF8.GetBytes(request.Input.Into));

    private Condition ConditionOf(int row) => Condition.RevisionIs(KeyOf(row), _rows[row]?.Revision ?? Revision.None);

    private Mutation MutationOf(int row)
    {
        var changes = _pending[row];
        var items = ItemsOf(row).FindAll(item => !changes.ContainsKey(item.Key));
        items.AddRange(from change in changes where change.Value is not null select KeyValuePair.Create(change.Key, change.Value!.Value));
        if (items.Count == 0)
        {
            return Mutation.OfInventory(MutationKind.Delete, KeyOf(row));
        }

        var value = InventoryRow.Write(items);
        return value.Length <= Limits.MaxValueBytes
            ? Mutation.OfInventory(MutationKind.Put, KeyOf(row), value)
            : throw new ArgumentException(
                $"Owner '{request.Owner}' would have over 2,000,000 keys below this prefix. Give its inputs different prefixes with --into.");
    }

    private List<KeyValuePair<ulong, AppliedKey>> ItemsOf(int row)
    {
        try
        {
            return _rows[row] is { } entry ? InventoryRow.Read(entry.Value.Span) : [];
        }
        catch (MalformedDataException) when (request.OverwritesDrift)
        {
            return [];
        }
        catch (MalformedDataException e)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.InvalidRequest,
                $"The inventory of owner '{request.Owner}' cannot be read, so drift is unknown. {e.Message} Nothing was changed. "
                + "Use the version that applied the keys last, or add --overwrite-drift to let the files win.");
        }
    }
}
