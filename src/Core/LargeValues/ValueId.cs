using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>Names the parts of one large value: 128 random bits, drawn anew for each upload, also of the same bytes.</summary>
[GenerateSerializer, Immutable, Alias("qs.ValueId")]
internal readonly record struct ValueId([property: Id(0)] ulong High, [property: Id(1)] ulong Low)
{
    /// <summary>Bytes of the binary form: two big-endian 64-bit halves, high first.</summary>
    public const int SizeBytes = 16;

    /// <summary>One that nobody has, and nobody can guess.</summary>
    public static ValueId New() => Read(RandomNumberGenerator.GetBytes(SizeBytes));

    /// <summary>Reads the binary form from the first 16 bytes of <paramref name="source"/>.</summary>
    public static ValueId Read(ReadOnlySpan<byte> source) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(source), BinaryPrimitives.ReadUInt64BigEndian(source[8..]));

    /// <summary>Writes the binary form to the first 16 bytes of <paramref name="destination"/>.</summary>
    public void Write(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt64BigEndian(destination, High);
        BinaryPrimitives.WriteUInt64BigEndian(destination[8..], Low);
    }

    /// <summary>32 lower-case hexadecimal digits.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{High:x16}{Low:x16}");
}
