using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Reads a block of a snapshot (docs/internals/snapshot-format.md): a store that installs it, and a backup that keeps it.</summary>
internal static class SnapshotBlockReader
{
    internal const byte Version = 1;

    /// <summary>Longest key of any section: that of a row which expires, with time, keyspace and revision.</summary>
    internal const int MaxKeyBytes = 8 + 4 + 8 + Limits.MaxKeyBytes;

    /// <summary>Takes one row of a block.</summary>
    public delegate void RowHandler(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>
    /// Hands the rows of a block on; returns the last key (null where there is no row) and whether the section ends with it. Throws
    /// <see cref="MalformedDataException"/> where the block is not the answer to this question, or damaged: nothing was handed on then.
    /// </summary>
    /// <param name="check">Throws where a row is none; null where nobody looks into it.</param>
    public static (byte[]? LastKey, bool IsLast) Read(
        ReadOnlySpan<byte> block, SnapshotSection section, ReadOnlySpan<byte> after, RowHandler? check = null, RowHandler? onRow = null)
    {
        var reader = new ByteReader(Checked(BlockCompression.IsCompressed(block) ? BlockCompression.Decompress(block) : block));
        if (reader.ReadByte() is var version and not Version)
        {
            throw reader.Malformed($"a block of a snapshot has version {version}; this build reads 1 and 2");
        }

        if (reader.ReadByte() != (byte)section || !reader.ReadBytes(MaxKeyBytes, "the key before the block").SequenceEqual(after))
        {
            throw reader.Malformed("a block of a snapshot is not the one that was asked for");
        }

        var isLast = reader.ReadByte() switch { 0 => false, 1 => true, _ => throw reader.Malformed("the end mark of a block is none") };
        var count = reader.ReadCount(int.MaxValue, "the number of rows");
        if (count == 0 && !isLast)
        {
            throw reader.Malformed("a block of a part that goes on has no row");
        }

        // All of it before any of it: what is wrong at the end must not leave rows behind.
        var rows = reader;
        var last = Walk(ref reader, after, count, check);
        reader.ExpectEnd();
        if (onRow is not null)
        {
            Walk(ref rows, after, count, onRow);
        }

        return (last, isLast);
    }

    /// <summary>A block of any version without its digest. Throws <see cref="MalformedDataException"/> if that does not match.</summary>
    public static ReadOnlySpan<byte> Checked(ReadOnlySpan<byte> block) =>
        block.Length >= ChainHash.SizeBytes && ChainHash.DigestOf(block[..^ChainHash.SizeBytes]) == ChainHash.Read(block[^ChainHash.SizeBytes..])
            ? block[..^ChainHash.SizeBytes]
            : throw new MalformedDataException("A snapshot block has a checksum mismatch: it was corrupted in transit.");

    private static byte[]? Walk(ref ByteReader reader, ReadOnlySpan<byte> after, int count, RowHandler? onRow)
    {
        var previous = after;
        for (var i = 0; i < count; i++)
        {
            var key = reader.ReadBytes(MaxKeyBytes, "the length of a key");
            var value = reader.ReadBytes(Limits.MaxRecordBytes, "the length of a row");
            if (previous.SequenceCompareTo(key) >= 0)
            {
                throw reader.Malformed("the keys of a block are not in order");
            }

            onRow?.Invoke(key, value);
            previous = key;
        }

        return count > 0 ? previous.ToArray() : null;
    }
}
