using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>The value of <see cref="BulkKeys.Last"/>: the keys that the latest bulk transaction of a keyspace spans.</summary>
/// <param name="Previous">The revision of the bulk transaction before it; none if there was none.</param>
internal readonly record struct BulkMark(Revision Previous, Key FirstKey, Key LastKey)
{
    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static BulkMark Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        var previous = new Revision(reader.ReadVarint());
        return new(previous, Key.From(MutationFormat.ReadKey(ref reader)), Key.From(MutationFormat.ReadKey(ref reader)));
    }

    public byte[] ToBytes()
    {
        var writer = new ByteWriter();
        writer.WriteVarint(Previous.Value);
        writer.WriteBytes(FirstKey.Span);
        writer.WriteBytes(LastKey.Span);
        return writer.ToArray();
    }
}
