using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The audit of one keyspace or of all, as a node shows it to the caller, the oldest change first.</summary>
internal static class AuditPages
{
    /// <param name="first">No page that ends before this revision is read.</param>
    /// <param name="from">The same for a time.</param>
    /// <param name="onTruncated">Gets the oldest retained revision if the pages end there.</param>
    public static async IAsyncEnumerable<AuditEntry> ReadAsync(
        IQuicksilverClient client, string? keyspace, ReadOnlyMemory<byte> prefix, Revision first, DateTimeOffset from,
        Action<Revision> onTruncated, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var staged = keyspace is null ? null : await StagedPast.FindAsync(client, keyspace, cancellation);
        var filter = new AuditFilter { Keyspace = staged?.Name ?? keyspace, Limit = Limits.MaxScanRows, WithAllKeys = true };
        var mayBeCopy = true;
        await foreach (var entry in ReadOldestFirstAsync(client.Catalog, filter, first, from, onTruncated, cancellation))
        {
            // The first changes of the writers' keyspace are the hub's copies.
            if (mayBeCopy && staged is not null && entry.Revision > staged.Since
                && (mayBeCopy = entry.Principal is null && await staged.WasFillingAsync(entry.Revision, cancellation)))
            {
                continue;
            }

            yield return entry with { Changes = [.. entry.Changes.Where(change => IsBelow(change, prefix.Span))] };
        }
    }

    private static bool IsBelow(AuditedChange change, ReadOnlySpan<byte> prefix) =>
        change.Key.Span.StartsWith(prefix) || (change.Kind == ChangeKind.PrefixDeleted && prefix.StartsWith(change.Key.Span));

    /// <summary>Pages come newest first, and a log can exceed the memory. So it finds their bounds, and then reads each again.</summary>
    private static async IAsyncEnumerable<AuditEntry> ReadOldestFirstAsync(
        ICatalog catalog, AuditFilter filter, Revision first, DateTimeOffset from, Action<Revision> onTruncated,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        Stack<(Revision Start, Revision End)> ranges = [];
        await foreach (var page in PagesAsync(catalog, filter, first, onTruncated, cancellation))
        {
            if (page.Count > 0)
            {
                ranges.Push((page[^1].Revision, page[0].Revision.Next));
                if (page[^1].CommittedAt < from)
                {
                    break;
                }
            }
        }

        foreach (var (start, end) in ranges)
        {
            // Another node may answer now, and divide the range differently.
            var pages = await PagesAsync(catalog, filter with { Before = end }, start, onTruncated, cancellation).ToListAsync(cancellation);
            foreach (var entry in pages.SelectMany(page => page).Where(entry => entry.Revision >= start).Reverse())
            {
                yield return entry;
            }
        }
    }

    private static async IAsyncEnumerable<IReadOnlyList<AuditEntry>> PagesAsync(
        ICatalog catalog, AuditFilter filter, Revision first, Action<Revision> onTruncated,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        do
        {
            var page = await catalog.ReadAuditPageAsync(filter, cancellation);
            if (page.RetainedFrom is { } oldest)
            {
                onTruncated(oldest);
            }

            yield return page.Entries;
            filter = filter with { Before = page.Next };
        }
        while (filter.Before > first);
    }
}
