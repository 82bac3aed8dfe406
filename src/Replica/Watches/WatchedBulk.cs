using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>The changes of a bulk transaction that a watch follows, as many as an ordinary transaction can have.</summary>
internal sealed class WatchedBulk
{
    private readonly ByteWriter _changes = new();

    private WatchedBulk()
    {
    }

    public int Count { get; private set; }

    /// <summary>The first key that is in it.</summary>
    public Key First { get; private set; }

    /// <summary>The first key that did not fit; empty if all did.</summary>
    public Key Rest { get; private set; }

    /// <summary>Of the large values that the changes refer to.</summary>
    public long ElsewhereBytes { get; private set; }

    /// <summary>Of the parts that were read.</summary>
    public long ReadBytes { get; private set; }

    /// <param name="start">The first key that is wanted; empty for all.</param>
    public static WatchedBulk Read(View view, in RecordView record, WatchPrefixes prefixes, ReadOnlySpan<byte> start)
    {
        var (page, manifest) = (new WatchedBulk(), BulkManifest.Read(record.Manifest));
        using var changes = new MutationCursor(view, record);
        foreach (var prefix in prefixes.All)
        {
            if (!page.Rest.Span.IsEmpty || !manifest.Overlaps(prefix.Span))
            {
                continue;
            }

            changes.SkipTo(start.SequenceCompareTo(prefix.Span) > 0 ? start : prefix.Span);
            while (changes.NextBelow(prefix.Span, out var mutation) && page.TryAdd(view, record.Header, mutation))
            {
            }
        }

        page.ReadBytes = changes.PartBytes;
        return page;
    }

    public void WriteTo(ByteWriter block, Revision revision)
    {
        block.WriteVarint(revision.Value);
        block.WriteVarint(Count);
        block.WriteRaw(_changes.WrittenSpan);
    }

    private bool TryAdd(View view, in RecordHeader header, in MutationView mutation)
    {
        if (Count == Limits.MaxMutations || _changes.Length >= Limits.MaxTransactionBytes)
        {
            Rest = Key.From(mutation.Key);
            return false;
        }

        First = Count++ == 0 ? Key.From(mutation.Key) : First;
        ElsewhereBytes += mutation.Kind == MutationKind.PutReference ? mutation.ValueBytes : 0;
        ChangeBlock.Pack(view, header, mutation, mutation.Key, withValues: true, _changes);
        return true;
    }
}
