using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Quicksilver.Samples.EdgeProxy;

/// <summary>The IP addresses from the first to the last, both included, as numbers.</summary>
/// <param name="IsIPv4">Also true for the IPv4-mapped form, such as ::ffff:192.0.2.1, which has the same number.</param>
internal readonly record struct AddressRange(bool IsIPv4, UInt128 First, UInt128 Last)
{
    /// <summary>Reads an address, or a range such as 192.0.2.0/24. Returns null for any other text.</summary>
    public static AddressRange? Parse(string text)
    {
        var parts = text.Split('/', 2);
        if (!IPAddress.TryParse(parts[0], out var address))
        {
            return null;
        }

        // .NET reads 10.1 as 10.0.0.1, and 010.0.0.1 as 8.0.0.1. That would block other callers than the list means.
        var bits = address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;
        if (bits == 32 && address.ToString() != parts[0])
        {
            return null;
        }

        var length = bits;
        if (parts.Length == 2 && !int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out length))
        {
            return null;
        }

        return length <= bits ? Around(address, bits - length) : null;
    }

    /// <summary>The addresses that differ from this one only in the last <paramref name="hostBits"/> bits.</summary>
    public static AddressRange Around(IPAddress address, int hostBits)
    {
        var mapped = address.MapToIPv6();
        Span<byte> bytes = stackalloc byte[16];
        mapped.TryWriteBytes(bytes, out _);
        var number = BinaryPrimitives.ReadUInt128BigEndian(bytes);
        var mask = hostBits == 0 ? UInt128.Zero : UInt128.MaxValue >> (128 - hostBits);
        return new(mapped.IsIPv4MappedToIPv6 && hostBits <= 32, number & ~mask, number | mask);
    }
}
