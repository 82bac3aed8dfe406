using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Rows of <see cref="AccessRows.Keyspace"/> in key order, as nodes send and store them: each key, then its value.</summary>
internal static class AccessRowBlock
{
    /// <summary>10,000 principals with 6 KB each.</summary>
    public const int MaxBytes = 64 << 20;

    public static void WriteRow(ByteWriter rows, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        rows.WriteBytes(key);
        rows.WriteBytes(value);
    }

    /// <summary>Returns the key. Throws <see cref="MalformedDataException"/>.</summary>
    public static ReadOnlySpan<byte> ReadRow(scoped ref ByteReader reader, out ReadOnlySpan<byte> value)
    {
        var key = reader.ReadBytes(Limits.MaxKeyBytes, "the key's length");
        value = reader.ReadBytes(Limits.MaxValueBytes, "the value's length");
        return key;
    }

    public static void ThrowIfTooLarge(int bytes)
    {
        if (bytes > MaxBytes)
        {
            throw new MalformedDataException($"the rows of '{AccessRows.Keyspace}' have more than {MaxBytes >> 20} MiB");
        }
    }
}
