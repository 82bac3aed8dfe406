namespace Quicksilver.Core;

/// <summary>What a node knows of the size of some keys.</summary>
/// <param name="Bytes">Of the keys, their values and their metadata, without compression.</param>
/// <param name="IsCounting">True if another request would continue the count, and get a better result.</param>
internal readonly record struct MeasuredSize(long Keys, long Bytes, bool IsExact, bool IsCounting)
{
    public static MeasuredSize Empty => new(0, 0, IsExact: true, IsCounting: false);

    /// <summary>Reads the rows of the answer to a scan that asks for the size. Throws <see cref="MalformedDataException"/>.</summary>
    public static MeasuredSize Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return new(reader.ReadVarint(), reader.ReadVarint(), reader.ReadByte() != 0, reader.ReadByte() != 0);
    }

    public MeasuredSize Add(MeasuredSize other) =>
        new(Keys + other.Keys, Bytes + other.Bytes, IsExact && other.IsExact, IsCounting || other.IsCounting);

    public byte[] ToBytes()
    {
        var writer = new ByteWriter(32);
        writer.WriteVarint(Keys);
        writer.WriteVarint(Bytes);
        writer.WriteByte(Convert.ToByte(IsExact));
        writer.WriteByte(Convert.ToByte(IsCounting));
        return writer.ToArray();
    }
}
