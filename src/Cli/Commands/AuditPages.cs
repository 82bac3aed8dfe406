using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>The audit of one keyspace or of all, as a node shows it to the caller, the oldest change first.</summary>
internal sealed class AuditPages(Invocation run, ReadOnlyMemory<byte> prefix)
{
    private AuditFilter _filter = new() { Limit = Limits.MaxScanRows, WithAllKeys = true, Prefix = prefix };

    /// <summary>Gets the oldest retained revision if the pages end there.</summary>
    public required Action<Revision> OnTruncated { get; init; }

    /// <summary>Gets all entries, the newest first, before <see cref="ReadAsync"/> returns the first one.</summary>
    public required Action<AuditEntry> OnFound { get; init; }

    /// <param name="first">No page that ends before this revision is read.</param>
    /// <param name="from">The same for a time.</param>
    public async IAsyncEnumerable<AuditEntry> ReadAsync(string? keyspace, Revision first, DateTimeOffset from)
    {
        var staged = keyspace is null ? null : await StagedPast.FindAsync(run.Client, keyspace, run.Cancellation);
        _filter = _filter with { Keyspace = staged?.Name ?? keyspace };
        var mayBeCopy = true;

        // Pages come newest first, and a log can exceed the memory. So it finds their bounds, and then reads each again.
        foreach (var (start, end) in await FindRangesAsync(first, from))
        {
            // Another node may answer now, and divide the range differently.
            var pages = await PagesAsync(end, start).ToListAsync(run.Cancellation);
            foreach (var entry in pages.SelectMany(page => page.Entries).Where(entry => entry.Revision >= start).Reverse())
            {
                // The first changes of the writers' keyspace are the hub's copies.
                if (mayBeCopy && staged is not null && entry.Revision > staged.Since
                    && (mayBeCopy = entry.Principal is null && await staged.WasFillingAsync(entry.Revision, run.Cancellation)))
                {
                    continue;
                }

                yield return entry;
            }
        }
    }

    /// <summary>All keys of an entry. It sends no request until the keys are enumerated.</summary>
    public IAsyncEnumerable<AuditedChange> ReadKeysAsync(AuditEntry entry) =>
        AuditKeys.ReadAsync(run.Client.Catalog, _filter, entry, run.Cancellation);

    private async Task<Stack<(Revision Start, Revision End)>> FindRangesAsync(Revision first, DateTimeOffset from)
    {
        Stack<(Revision Start, Revision End)> ranges = [];
        Revision? reached = null;
        try
        {
            await foreach (var (entries, next, _) in PagesAsync(null, first))
            {
                reached = next;
                entries.ToList().ForEach(OnFound);
                if (entries is [var newest, ..])
                {
                    ranges.Push((entries[^1].Revision, newest.Revision.Next));
                    if (entries[^1].CommittedAt < from)
                    {
                        break;
                    }
                }
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.Unavailable && reached is not null)
        {
            // A region that is cut off still has its own part of the log.
            run.Warn($"changes before revision {reached} are not listed, because they cannot be read now. {e.Message}");
        }

        return ranges;
    }

    private async IAsyncEnumerable<AuditPage> PagesAsync(Revision? before, Revision first)
    {
        do
        {
            var page = await run.Client.Catalog.ReadAuditPageAsync(_filter with { Before = before }, run.Cancellation);
            if (page.RetainedFrom is { } oldest)
            {
                OnTruncated(oldest);
            }

            yield return page with { Entries = [.. page.Entries.Select(Narrow).Where(entry => entry.ChangeCount > 0)] };
            before = page.Next;
        }
        while (before > first);
    }

    /// <summary>An older node ignores the prefix and does not count, but it names all keys.</summary>
    private AuditEntry Narrow(AuditEntry entry)
    {
        if (entry.PutCount is not null)
        {
            return entry;
        }

        var changes = entry.Changes.Where(IsBelow).ToList();
        return entry with
        {
            Changes = changes, ChangeCount = changes.Count, PutCount = changes.Count(change => change.Kind == ChangeKind.Put),
            DeleteCount = changes.Count(change => change.Kind == ChangeKind.Deleted),
        };
    }

    private bool IsBelow(AuditedChange change) =>
        change.Key.Span.StartsWith(prefix.Span) || (change.Kind == ChangeKind.PrefixDeleted && prefix.Span.StartsWith(change.Key.Span));
}
