using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// What the row of a key has in place of a value over <see cref="Limits.MaxValueBytes"/>: where the parts of the value are, and what they make
/// together. All parts have <see cref="PartBytes"/>, but for the last one.
/// </summary>
/// <param name="LengthBytes">Length of the value.</param>
/// <param name="Hash">XxHash128 of the value. It finds damage; it is not a signature.</param>
[GenerateSerializer, Immutable, Alias("qs.ValueReference")]
internal readonly record struct ValueReference(
    [property: Id(0)] ValueId Id,
    [property: Id(1)] long LengthBytes,
    [property: Id(2)] int PartBytes,
    [property: Id(3)] ChainHash Hash)
{
    /// <summary>True if both are the same bytes, also if they were uploaded twice.</summary>
    internal bool HasContentOf(ValueReference other) => LengthBytes == other.LengthBytes && Hash == other.Hash;

    /// <summary>Bytes of the binary form: id, hash, length, bytes of a part.</summary>
    public const int SizeBytes = ValueId.SizeBytes + ChainHash.SizeBytes + sizeof(long) + sizeof(int);

    /// <summary>Number of parts, from 0 on.</summary>
    public int PartCount => this == default ? 0 : (int)((LengthBytes + PartBytes - 1) / PartBytes);

    /// <summary>Bytes that a part has.</summary>
    public int LengthOf(int part) => (int)Math.Min(PartBytes, LengthBytes - ((long)part * PartBytes));

    /// <summary>What speaks against a new value like this, or null.</summary>
    public string? Problem() =>
        LengthBytes is <= Limits.MaxValueBytes or > Limits.MaxLargeValueBytes
            ? $"The value has {LengthBytes} bytes; one in parts has {Limits.MaxValueBytes + 1} to {Limits.MaxLargeValueBytes} (Limits.MaxLargeValueBytes)."
            : PartBytes is < Limits.MinPartBytes or > Limits.MaxValueBytes
            ? $"The value has parts of {PartBytes} bytes; they must have {Limits.MinPartBytes} to {Limits.MaxValueBytes}."
            : null;

    public void Write(Span<byte> destination)
    {
        Id.Write(destination);
        Hash.Write(destination[ValueId.SizeBytes..]);
        System.Buffers.Binary.BinaryPrimitives.WriteInt64BigEndian(destination[(ValueId.SizeBytes + ChainHash.SizeBytes)..], LengthBytes);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(destination[(SizeBytes - sizeof(int))..], PartBytes);
    }

    public byte[] ToArray()
    {
        var bytes = new byte[SizeBytes];
        Write(bytes);
        return bytes;
    }

    /// <summary>Reads what <see cref="Write"/> wrote. Throws <see cref="MalformedDataException"/> where no value can be so, whatever the limits are.</summary>
    public static ValueReference Read(ReadOnlySpan<byte> source)
    {
        var reader = new ByteReader(source);
        var (id, hash) = (ValueId.Read(reader.Take(ValueId.SizeBytes)), ChainHash.Read(reader.Take(ChainHash.SizeBytes)));
        var (length, part) = (reader.ReadPosition(), reader.ReadUInt32());
        reader.ExpectEnd();
        return part is > 0 and <= int.MaxValue && length is > 0 and <= int.MaxValue
            ? new(id, length, (int)part, hash)
            : throw reader.Malformed($"a reference names {length} bytes in parts of {part}");
    }
}
