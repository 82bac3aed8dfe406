using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>What one answer about the past has of a bulk record: at most as many changes as an ordinary record has, in key order.</summary>
internal sealed class BulkPage
{
    private readonly ByteWriter _changes = new();

    public int Count { get; private set; }

    /// <summary>The first wanted key that the page has no room for. Empty if the page has all the rest.</summary>
    public byte[] NextKey { get; private set; } = [];

    /// <summary>The bytes of the parts that were read for the page.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>The bytes of the large values that the changes refer to.</summary>
    public long ElsewhereBytes { get; private set; }

    /// <summary>False if the manifest shows that a bulk record changes none of the wanted keys, so that its parts are not needed.</summary>
    public static bool MayChange(in RecordView record, HistoryRequest request)
    {
        var manifest = Undamaged.Read(record.Manifest, BulkManifest.Read, $"revision {record.Header.Revision}");
        var key = request.Key.Span;
        return !ValueKeys.Include(key) && (IsOfPrefix(request) ? manifest.Overlaps(key) : manifest.Spans(key));
    }

    /// <summary>Reads only the parts that can have the wanted keys. The View must have the changes of the record.</summary>
    public static BulkPage Read(View view, in RecordView record, HistoryRequest request)
    {
        var (page, withValues) = (new BulkPage(), (request.Flags & HistoryFlags.KeysOnly) == 0);
        var key = request.Key.Span;
        var continues = request.TakesPages && IsOfPrefix(request) && record.Header.Revision == request.UpTo;
        using var changes = new MutationCursor(view, record);
        changes.SkipTo(continues && request.Start.Span.SequenceCompareTo(key) > 0 ? request.Start.Span : key);
        while (changes.NextBelow(key, out var mutation) && (IsOfPrefix(request) || mutation.Key.Length == key.Length))
        {
            if (page.Count == Limits.MaxMutations || page._changes.Length >= Limits.MaxRowsBytes
                || (request.TakesPages && page.Count > 0 && changes.PartBytes >= Limits.MaxReadBytes))
            {
                page.NextKey = mutation.Key.ToArray();
                break;
            }

            ChangeBlock.Pack(view, record.Header, mutation, mutation.Key, withValues, page._changes);
            page.ElsewhereBytes += ChangeBlock.ElsewhereBytes(mutation, withValues);
            page.Count++;
            if (!IsOfPrefix(request))
            {
                break;
            }
        }

        page.ReadBytes = changes.PartBytes;
        return page;
    }

    public void WriteTo(ByteWriter answer, Revision revision)
    {
        answer.WriteVarint(revision.Value);
        answer.WriteVarint(Count);
        answer.WriteRaw(_changes.WrittenSpan);
    }

    private static bool IsOfPrefix(HistoryRequest request) => (request.Flags & HistoryFlags.Prefix) != 0;
}
