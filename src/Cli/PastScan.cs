using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>
/// Lists what a keyspace had at a revision, while others write to it. Its keys are those that are there and have not changed since, and those that the history
/// names. Most of their rows are still as they were, and come from a scan; the others are read from the history.
/// </summary>
/// <param name="limit">The most rows that the caller takes.</param>
internal sealed class PastScan(IKeyspace keyspace, ScanOptions options, Revision at, long limit)
{
    /// <summary>They are in memory, without their values.</summary>
    private const int MaxKeys = 1_000_000;

    /// <summary>Keys that were changed since, and whose state is not retained: they are left out.</summary>
    public IReadOnlyList<Key> Lost { get; private set; } = [];

    /// <summary>Prefixes that were deleted since, of whose keys the same may be true.</summary>
    public IReadOnlyList<Key> LostPrefixes { get; private set; } = [];

    public async IAsyncEnumerable<Row> ListAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var (found, changed) = await FindKeysAsync(cancellation);
        var keys = (options.Reverse ? found.Reverse() : found).Take((int)Math.Min(limit, int.MaxValue)).ToList();
        await using var versions = new PastValues((KeyspaceHistory)keyspace.History, null, cancellation)
            .ReadInOrderAsync([.. keys.Select(changed.GetValueOrDefault).OfType<UndoStep>()]).GetAsyncEnumerator(cancellation);
        await using var rows = keyspace.ScanAsync(options with { AcceptsMixedPages = true }, cancellation)
            .GetAsyncEnumerator(cancellation);
        var isRow = await rows.MoveNextAsync();
        foreach (var key in keys)
        {
            if (changed.ContainsKey(key))
            {
                if (await versions.MoveNextAsync() && versions.Current.Entry is { } version)
                {
                    yield return new(key, options.Read.WithLargeValues ? await version.LoadAsync(cancellation) : version);
                }

                continue;
            }

            while (isRow && (options.Reverse ? key.CompareTo(rows.Current.Key) : rows.Current.Key.CompareTo(key)) < 0)
            {
                isRow = await rows.MoveNextAsync();
            }

            if (isRow && rows.Current.Key == key && rows.Current.Entry.Revision <= at)
            {
                yield return rows.Current;
            }
            else if (await keyspace.History.GetAsync(key, at, options.Read.WithLargeValues, cancellation) is { } entry)
            {
                yield return new(key, entry);
            }
        }
    }

    private async Task<(SortedSet<Key> All, Dictionary<Key, UndoStep> Changed)> FindKeysAsync(CancellationToken cancellation)
    {
        var keys = new SortedSet<Key>();
        await foreach (var row in keyspace.ScanKeysAsync(options with { WithMetadata = false, AcceptsMixedPages = true }, cancellation))
        {
            if (row.Revision <= at && keys.Add(row.Key) && keys.Count > MaxKeys)
            {
                throw new ArgumentException($"More than {MaxKeys:N0} keys are too many for --at. Use --prefix, or --start and --end.");
            }
        }

        // After the scan: so what was changed or deleted while it ran is in the plan.
        var plan = await KeyspaceHistory.PlanAsWrittenAsync(keyspace.History, options.Prefix, at, cancellation);
        Moment.ThrowIfFuture(plan);
        var changed = plan.Steps.Where(step => step.Version is not null && IsAsked(step.Key)).ToDictionary(step => step.Key);
        keys.UnionWith(changed.Keys);
        Lost = [.. plan.Lost.Where(IsAsked)];
        LostPrefixes = plan.LostPrefixes;
        keys.ExceptWith(Lost);
        return (keys, changed);
    }

    private bool IsAsked(Key key) =>
        key.Span.SequenceCompareTo(options.Start.Span) >= 0 && (options.End.IsEmpty || key.Span.SequenceCompareTo(options.End.Span) < 0);
}
