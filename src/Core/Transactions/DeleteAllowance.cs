using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What the hub tells a writer about deletions in its keyspace.</summary>
/// <param name="MayOverride">True if the writer has the right to override the guard.</param>
/// <param name="CountedKeys">The keyspace has at least so many keys.</param>
/// <param name="IsCountComplete">True if it has exactly so many.</param>
internal readonly record struct DeleteAllowance(DeleteLimits Limits, bool MayOverride, long CountedKeys, bool IsCountComplete)
{
    /// <summary>Reads the rows of the answer to a scan that asks for the limits. Throws <see cref="MalformedDataException"/>.</summary>
    public static DeleteAllowance Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        var limits = new DeleteLimits(LimitOf(reader.ReadVarint()), LimitOf(reader.ReadVarint()));
        return new(limits, reader.ReadByte() != 0, reader.ReadVarint(), reader.ReadByte() != 0);
    }

    public byte[] ToBytes()
    {
        var writer = new ByteWriter(32);
        writer.WriteVarint(Limits.Keys ?? 0);
        writer.WriteVarint(Limits.Percent ?? 0);
        writer.WriteByte(Convert.ToByte(MayOverride));
        writer.WriteVarint(CountedKeys);
        writer.WriteByte(Convert.ToByte(IsCountComplete));
        return writer.ToArray();
    }

    /// <summary>The limits of a guard start at 1, so 0 stands for none.</summary>
    private static int? LimitOf(long number) => number == 0 ? null : (int)number;
}
