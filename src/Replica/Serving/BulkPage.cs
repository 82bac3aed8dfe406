using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>What one answer has of a bulk record: at most as many changes as an ordinary record has, in key order.</summary>
internal sealed class BulkPage
{
    private readonly ByteWriter _changes = new();

    public int Count { get; private set; }

    public byte[] FirstKey { get; private set; } = [];

    /// <summary>The first wanted key that the page has no room for. Empty if the page has all the rest.</summary>
    public byte[] NextKey { get; private set; } = [];

    /// <summary>The bytes of the parts that were read for the page.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>The bytes of the large values that the changes refer to.</summary>
    public long ElsewhereBytes { get; private set; }

    private bool WithValues { get; init; } = true;

    private bool IsOfOneKey { get; init; }

    private long MaxReadBytes { get; init; } = long.MaxValue;

    /// <summary>False if the manifest shows that a bulk record changes none of the wanted keys, so that its parts are not needed.</summary>
    public static bool MayChange(in RecordView record, HistoryRequest request)
    {
        var manifest = Undamaged.Read(record.Manifest, BulkManifest.Read, $"revision {record.Header.Revision}");
        var key = request.Key.Span;
        return !ValueKeys.Include(key) && (IsOfPrefix(request) ? manifest.Overlaps(key) : manifest.Spans(key));
    }

    /// <summary>The page of a watch. It reads only the parts that can have the wanted keys. The View must have the changes.</summary>
    /// <param name="start">The first key that is wanted; empty for all.</param>
    public static BulkPage Read(View view, in RecordView record, WatchPrefixes prefixes, ReadOnlySpan<byte> start) =>
        new BulkPage().Fill(view, record, prefixes.All, start);

    /// <summary>The same for a request about the past.</summary>
    public static BulkPage Read(View view, in RecordView record, HistoryRequest request)
    {
        var continues = request.TakesPages && IsOfPrefix(request) && record.Header.Revision == request.UpTo;
        var page = new BulkPage
        {
            WithValues = (request.Flags & HistoryFlags.KeysOnly) == 0, IsOfOneKey = !IsOfPrefix(request),
            MaxReadBytes = request.TakesPages ? Limits.MaxReadBytes : long.MaxValue,
        };
        return page.Fill(view, record, [request.Key.Memory], continues ? request.Start.Span : default);
    }

    public void WriteTo(ByteWriter answer, Revision revision)
    {
        answer.WriteVarint(revision.Value);
        answer.WriteVarint(Count);
        answer.WriteRaw(_changes.WrittenSpan);
    }

    private BulkPage Fill(View view, in RecordView record, scoped ReadOnlySpan<ReadOnlyMemory<byte>> prefixes, ReadOnlySpan<byte> start)
    {
        using var changes = new MutationCursor(view, record);
        foreach (var prefix in prefixes)
        {
            changes.SkipTo(start.SequenceCompareTo(prefix.Span) > 0 ? start : prefix.Span);
            while (NextKey is [] && changes.NextBelow(prefix.Span, out var mutation)
                && (!IsOfOneKey || mutation.Key.Length == prefix.Length))
            {
                if (Count == Limits.MaxMutations || _changes.Length >= Limits.MaxRowsBytes
                    || (Count > 0 && changes.PartBytes >= MaxReadBytes))
                {
                    NextKey = mutation.Key.ToArray();
                    break;
                }

                FirstKey = Count++ == 0 ? mutation.Key.ToArray() : FirstKey;
                ChangeBlock.Pack(view, record.Header, mutation, mutation.Key, WithValues, _changes);
                ElsewhereBytes += ChangeBlock.ElsewhereBytes(mutation, WithValues);
            }
        }

        ReadBytes = changes.PartBytes;
        return this;
    }

    private static bool IsOfPrefix(HistoryRequest request) => (request.Flags & HistoryFlags.Prefix) != 0;
}
