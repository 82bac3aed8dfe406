using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>State of one row of an answer. On the wire: explicit numbers, append-only.</summary>
internal enum RowState : byte
{
    /// <summary>The key does not exist in the View that answered.</summary>
    Absent = 0,

    Found = 1,

    /// <summary>The answer's byte budget was spent before this key: ask for it again.</summary>
    AskAgain = 2,

    /// <summary>Only in changes: all keys that begin with what stands in place of the key were deleted.</summary>
    PrefixDeleted = 3,

    /// <summary>Only if the request allows it: the value is on another node and did not come at once. Ask for this key alone.</summary>
    Deferred = 4,
}

/// <summary>
/// The packed blocks of reads. Keys: a count, then each key with its length. Rows of a multi-read: a count, then each row as
/// state and, when found, revision, expiry (log time, 0 for none), metadata, value. Rows of a scan: a count, then for each its key and
/// the same. Changes of a watch: for each revision it and the number of its changes, then each with its key and, as in a multi-read, what is there
/// now; for a prefix delete the prefix and its own state. A large value has its length, over <see cref="Limits.MaxValueBytes"/>, and then its reference:
/// readers that know of none refuse the length.
/// </summary>
internal static class ReadBlocks
{
    public static Payload PackKeys(IReadOnlyList<Key> keys)
    {
        var bytes = 0;
        for (var i = 0; i < keys.Count; i++)
        {
            bytes += keys[i].Span.Length;
        }

        var writer = NewKeys(keys.Count, bytes);
        for (var i = 0; i < keys.Count; i++)
        {
            writer.WriteBytes(keys[i].Span);
        }

        return new(writer.WrittenMemory);
    }

    /// <summary>Some of the keys, by their numbers, in the order of these.</summary>
    public static Payload PackKeys(IReadOnlyList<Key> keys, ArraySegment<int> numbers)
    {
        var bytes = 0;
        foreach (var number in numbers)
        {
            bytes += keys[number].Span.Length;
        }

        var writer = NewKeys(numbers.Count, bytes);
        foreach (var number in numbers)
        {
            writer.WriteBytes(keys[number].Span);
        }

        return new(writer.WrittenMemory);
    }

    private static ByteWriter NewKeys(int count, int bytes)
    {
        var writer = new ByteWriter(10 + (3 * count) + bytes);
        writer.WriteVarint(count);
        return writer;
    }

    /// <summary>Reads the count of a block of keys and checks it against the limits.</summary>
    public static int ReadKeyCount(ref ByteReader reader)
    {
        var count = reader.ReadCount(Limits.MaxKeysPerRead, "the number of keys");
        return count == 0 ? throw reader.Malformed("the read asks for no key") : count;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> ReadKey(scoped ref ByteReader reader)
    {
        var key = reader.ReadBytes(Limits.MaxKeyBytes, "the key's length");
        return key.IsEmpty ? throw reader.Malformed("a key is empty") : key;
    }

    public static void WriteFound(ByteWriter writer, in RowContent row)
    {
        writer.WriteByte((byte)RowState.Found);
        WriteContent(writer, row);
    }

    public static void WriteWithout(ByteWriter writer, RowState state) => writer.WriteByte((byte)state);

    public static void WriteScanned(ByteWriter writer, ReadOnlySpan<byte> key, in RowContent row)
    {
        writer.WriteBytes(key);
        WriteContent(writer, row);
    }

    private static void WriteContent(ByteWriter writer, in RowContent row)
    {
        writer.WriteVarint(row.Revision.Value);
        writer.WriteVarint(row.ExpiresAt.Value);
        writer.WriteBytes(row.Metadata);
        if (row.IsReference)
        {
            writer.WriteVarint(row.Reference.LengthBytes);
            writer.WriteRaw(row.Stored);
            return;
        }

        writer.WriteBytes(row.Value);
    }

    /// <summary>Reads the next row of a multi-read. The spans live as long as the source.</summary>
    public static RowState ReadRow(ref ByteReader reader, out RowContent row)
    {
        var state = ReadState(ref reader, RowState.AskAgain);
        row = state == RowState.Found ? ReadContent(ref reader) : default;
        return state;
    }

    /// <summary>Reads what a change made of its key, or of all keys with its prefix. The spans live as long as the source.</summary>
    /// <param name="isWhole">True for a block in which a large value stands in place of its reference.</param>
    public static RowState ReadChange(scoped ref ByteReader reader, out RowContent row, bool isWhole = false)
    {
        var state = ReadState(ref reader, RowState.PrefixDeleted);
        row = state == RowState.Found ? ReadContent(ref reader, isWhole) : default;
        return state;
    }

    /// <param name="other">The state that there may be beside absent and found.</param>
    private static RowState ReadState(ref ByteReader reader, RowState other)
    {
        var state = (RowState)reader.ReadByte();
        return state is RowState.Absent or RowState.Found || state == other || (state, other) is (RowState.Deferred, RowState.AskAgain)
            ? state
            : throw reader.Malformed($"row state {(byte)state} is unknown to this version, or has no place here");
    }

    /// <summary>Reads the next row of a scan. The spans live as long as the source.</summary>
    /// <param name="isWhole">As for <see cref="ReadChange"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> ReadScanned(scoped ref ByteReader reader, out RowContent row, bool isWhole = false)
    {
        var key = ReadKey(ref reader);
        row = ReadContent(ref reader, isWhole);
        return key;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static RowContent ReadContent(scoped ref ByteReader reader, bool isWhole = false)
    {
        var (revision, expiresAt) = (new Revision(reader.ReadVarint()), new LogTime(reader.ReadVarint()));
        var metadata = reader.ReadBytes(Limits.MaxMetadataBytes, "the metadata's length");
        var length = reader.ReadVarint();
        if (length <= (isWhole ? Limits.MaxLargeValueBytes : Limits.MaxValueBytes))
        {
            return new(revision, expiresAt, metadata, reader.Take((int)length));
        }

        return WithLength(new(revision, expiresAt, metadata, reader.Take(ValueReference.SizeBytes), isReference: true), length, reader);
    }

    private static RowContent WithLength(RowContent row, long length, scoped ByteReader reader) => row.Reference.LengthBytes == length
        ? row
        : throw reader.Malformed($"a value of {length} bytes refers to one of {row.Reference.LengthBytes}");
}

/// <summary>What an answer says of a row that is there, where it lies.</summary>
internal readonly ref struct RowContent(Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value, bool isReference = false)
{
    /// <summary>A row that contains its value. Programs that were compiled before there were large values call this constructor.</summary>
    public RowContent(Revision revision, LogTime expiresAt, ReadOnlySpan<byte> metadata, ReadOnlySpan<byte> value)
        : this(revision, expiresAt, metadata, value, isReference: false)
    {
    }

    public Revision Revision { get; } = revision;

    /// <summary>When the hub deletes the key; <see cref="LogTime.None"/> where it stays.</summary>
    public LogTime ExpiresAt { get; } = expiresAt;

    public ReadOnlySpan<byte> Metadata { get; } = metadata;

    /// <summary>What the row has: the value, or the bytes of <see cref="Reference"/>.</summary>
    public ReadOnlySpan<byte> Stored { get; } = value;

    /// <summary>The value. Throws <see cref="QuicksilverException"/> (InvalidRequest) for a large one, which is in parts: a reference is never taken for it.</summary>
    public ReadOnlySpan<byte> Value => !IsReference ? Stored
        : throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"The value has {Reference.LengthBytes} bytes. This cannot be read here: it is over {Limits.MaxValueBytes}.");

    /// <summary>True for a large value: its parts are to be read by <see cref="Reference"/>.</summary>
    public bool IsReference { get; } = isReference;

    /// <summary>Bytes that who asked holds once he has read the parts; 0 for a value that is here.</summary>
    public long ElsewhereBytes => IsReference ? Reference.LengthBytes : 0;

    /// <summary>Where the parts are; only where <see cref="IsReference"/>. Throws <see cref="MalformedDataException"/>.</summary>
    public ValueReference Reference => ValueReference.Read(Stored);
}
