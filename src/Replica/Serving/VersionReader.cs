using System.Runtime.InteropServices;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Answers <see cref="HistoryFlags.Versions"/> at one View. It reads a record or part once for all its keys.</summary>
/// <param name="readableSince">Returns the revision since which the caller may read all keys with a prefix.</param>
internal sealed class VersionReader(View view, KeyspaceId keyspace, Func<ReadOnlyMemory<byte>, Revision> readableSince)
{
    /// <summary>An answer that is shorter still has room for all values of an ordinary record.</summary>
    private const int FullBytes = 2 * Limits.MaxBatchBytes;

    private Revision _allReadableSince;
    private long _readBytes;

    /// <summary>One change for each of the first versions of the request.</summary>
    public ByteWriter Changes { get; } = new(1024);

    /// <summary>True if the answer reports a version as absent. The hub may know more than a region.</summary>
    public bool LacksAny { get; private set; }

    private bool IsFull => Changes.Length >= FullBytes || _readBytes >= Limits.MaxReadBytes;

    public void Read(List<WantedVersion> versions, int maxRevisions)
    {
        _allReadableSince = readableSince(versions.Aggregate(
            versions[0].Key.Memory, (common, version) => common[..common.Span.CommonPrefixLength(version.Key.Span)]));
        using var past = view.OpenPast(keyspace);
        for (var left = CollectionsMarshal.AsSpan(versions); !left.IsEmpty && !IsFull && maxRevisions-- > 0;)
        {
            var (revision, count) = (left[0].Revision, 1);
            while (count < left.Length && left[count].Revision == revision)
            {
                count++;
            }

            var isFound = revision >= view.Progress.Oldest && past.Seek(revision);
            _readBytes += isFound ? past.Record.MutationBytes.Length : 0;
            if (!isFound || past.Record.Header.Revision != revision || !view.HasChangesOf(past.Record))
            {
                ReadRows(left[..count]);
            }
            else if (past.Record.IsBulk)
            {
                ReadParts(past.Record, left[..count]);
            }
            else
            {
                ReadRecord(past.Record, left[..count]);
            }

            left = left[count..];
        }
    }

    /// <summary>The mutations of an ordinary record have any order, so the first pass notes where the wanted ones are.</summary>
    private void ReadRecord(in RecordView record, ReadOnlySpan<WantedVersion> versions)
    {
        var offsets = new int[versions.Length];
        var reader = new ByteReader(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var offset = reader.Offset;
            if (versions.BinarySearch(new SoughtKey(MutationFormat.Read(ref reader).Key)) is >= 0 and var index)
            {
                offsets[index] = offset;
            }
        }

        for (var i = 0; i < versions.Length; i++)
        {
            reader = new(record.MutationBytes[offsets[i]..]);
            Take(versions[i], record.Header, offsets[i] > 0 ? MutationFormat.Read(ref reader) : default);
        }
    }

    private void ReadParts(in RecordView record, ReadOnlySpan<WantedVersion> versions)
    {
        using var changes = new MutationCursor(view, record);
        var readBefore = _readBytes;
        scoped MutationView mutation = default;
        var hasMore = true;
        foreach (var version in versions)
        {
            if (hasMore && mutation.Key.SequenceCompareTo(version.Key.Span) < 0)
            {
                changes.SkipTo(version.Key.Span);
                hasMore = changes.Next(out mutation);
            }

            Take(version, record.Header, hasMore && mutation.Key.SequenceEqual(version.Key.Span) ? mutation : default);
            _readBytes = readBefore + changes.PartBytes;
            if (IsFull)
            {
                return;
            }
        }
    }

    private void ReadRows(ReadOnlySpan<WantedVersion> versions)
    {
        foreach (var version in versions)
        {
            TakeRow(version);
            if (IsFull)
            {
                return;
            }
        }
    }

    private void Take(WantedVersion version, in RecordHeader header, in MutationView mutation)
    {
        if (!mutation.IsPut || !MayRead(version.Key, version.Revision))
        {
            TakeRow(version);
            return;
        }

        WriteHead(version);
        ChangeBlock.Pack(view, header, mutation, version.Key.Span, withValues: true, Changes);
    }

    /// <summary>A version without a record is the present row or the kept one. A principal may always read the present row.</summary>
    private void TakeRow(WantedVersion version)
    {
        using var present = view.Get(keyspace, version.Key.Span);
        if (TryPack(version, present))
        {
            return;
        }

        if (keyspace != KeyspaceId.Catalog && MayRead(version.Key, new(view.Progress.Oldest.Value - 1)))
        {
            using var kept = KeptRows.Get(view, keyspace, version.Key.Span);
            if (TryPack(version, kept))
            {
                return;
            }
        }

        LacksAny = true;
        WriteHead(version);
        Changes.WriteBytes(version.Key.Span);
        ReadBlocks.WriteWithout(Changes, RowState.Absent);
    }

    private bool TryPack(WantedVersion version, in PinnedRow row)
    {
        _readBytes += row.Found ? row.Row.Value.Length : 0;
        if (!row.Found || row.Row.Revision != version.Revision || row.Row.IsStub)
        {
            return false;
        }

        ChangeBlock.Pack(view, version.Key.Span, row.Row, withValues: true, Changes);
        return true;
    }

    private void WriteHead(WantedVersion version)
    {
        Changes.WriteVarint(version.Revision.Value);
        Changes.WriteVarint(1);
    }

    private bool MayRead(Key key, Revision at) => _allReadableSince <= at || readableSince(key.Memory) <= at;

    private readonly ref struct SoughtKey(ReadOnlySpan<byte> key) : IComparable<WantedVersion>
    {
        private readonly ReadOnlySpan<byte> _key = key;

        public int CompareTo(WantedVersion other) => _key.SequenceCompareTo(other.Key.Span);
    }
}
