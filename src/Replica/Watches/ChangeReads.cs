using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Reads the changes of watches from the log. At one View, equal watches share a page, and those of one keyspace and cursor share the read
/// of its newest records. The caller checks the rights. Safe for concurrent use.
/// </summary>
internal sealed class ChangeReads
{
    /// <summary>Of the pages of a View, and again of its records.</summary>
    private const int MaxKeptBytes = 8 << 20;

    /// <summary>A watch that is further behind, or whose records are larger, reads them for itself.</summary>
    private const int MaxSharedRevisions = 256;
    private const int MaxSharedBytes = 256 << 10;

    private const int BytesPerEntry = 512;

    private readonly ViewCache<ChangeQuery, ChangePage> _pages;
    private readonly ViewCache<(KeyspaceId Keyspace, Revision After), List<byte[]>?> _records;
    private readonly int _maxRecords;
    private long _count;

    /// <param name="maxRecords">As <see cref="WatchHandlerOptions.MaxRecords"/>.</param>
    public ChangeReads(int maxRecords)
    {
        _maxRecords = maxRecords;
        _pages = new(
            MaxKeptBytes, ReadPage, static (query, page) => BytesPerEntry + query.Prefixes.Bytes + page.Changes.Length + page.Authors.Length);
        _records = new(MaxKeptBytes, ReadRecords, static (_, records) => BytesPerEntry + (records?.Sum(one => one.Length) ?? 0));
    }

    /// <summary>How often it has read the log.</summary>
    public long Count => Volatile.Read(ref _count);

    public ChangePage Read(View view, ChangeQuery query) => _pages.Get(view, query);

    private ChangePage ReadPage(View view, ChangeQuery query)
    {
        var writer = new ChangePageWriter(query, view, _maxRecords);
        var isRecent = view.Position.Revision.Value - query.After.Value <= MaxSharedRevisions;
        if (isRecent && _records.Get(view, (query.Keyspace, query.After)) is { } shared)
        {
            foreach (var record in shared)
            {
                if (!writer.Add(RecordView.Parse(record)))
                {
                    break;
                }
            }

            return writer.Page;
        }

        Interlocked.Increment(ref _count);
        using var records = view.OpenChanges(query.Keyspace);
        var more = records.Seek(query.After.Next);
        while (more && writer.Add(records.Record))
        {
            more = records.Next();
        }

        return writer.Page;
    }

    /// <summary>Null if they are too large.</summary>
    private List<byte[]>? ReadRecords(View view, (KeyspaceId Keyspace, Revision After) range)
    {
        Interlocked.Increment(ref _count);
        var (all, bytes) = (new List<byte[]>(), 0);
        using var records = view.OpenChanges(range.Keyspace);
        for (var more = records.Seek(range.After.Next); more; more = records.Next())
        {
            if ((bytes += records.Record.Bytes.Length) > MaxSharedBytes)
            {
                return null;
            }

            all.Add(records.Record.Bytes.ToArray());
        }

        return all;
    }
}
