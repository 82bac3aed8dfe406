using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// One row in memory, key and value in one array, because each object on the way to it is a miss of the processor's cache; or none (default).
/// But for the mark of use it never changes.
/// </summary>
internal readonly struct CachedRow
{
    // Where what is in front of the key: when it was made, when it was read, the mark, whether it is resolved, the length of the key, the
    // length of the value, whether that is a reference.
    private const int ReadAt = 8;
    private const int Used = 16;
    private const int Resolved = 17;
    private const int KeyLength = 18;
    private const int ValueLength = 20;
    private const int Reference = 22;
    private const int Key = 23;

    private readonly byte[]? _bytes;

    public CachedRow(byte[]? bytes) => _bytes = bytes;

    /// <param name="dataKey">With the keyspace in front.</param>
    /// <param name="value">As the database has it; no stub.</param>
    /// <param name="readAt">The View that has it.</param>
    public static byte[] Create(ReadOnlySpan<byte> dataKey, ReadOnlySpan<byte> value, Revision readAt, bool isResolved)
    {
        var bytes = new byte[Key + dataKey.Length + value.Length];
        var row = DataRow.Parse(value);
        MemoryMarshal.Write(bytes, row.Revision.Value);
        MemoryMarshal.Write(bytes.AsSpan(ReadAt), readAt.Value);
        bytes[Resolved] = isResolved ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(KeyLength), (ushort)dataKey.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(ValueLength), (ushort)row.Value.Length);
        bytes[Reference] = row.IsReference ? (byte)1 : (byte)0;
        dataKey.CopyTo(bytes.AsSpan(Key));
        value.CopyTo(bytes.AsSpan(Key + dataKey.Length));
        return bytes;
    }

    public bool Found => _bytes is not null;

    /// <summary>True if the database has a stub for it.</summary>
    public bool IsResolved => _bytes![Resolved] != 0;

    /// <summary>Its size in <see cref="RowCache.UnitBytes"/>; 0 for none.</summary>
    public int Units => _bytes is null ? 0 : (_bytes.Length - Key + RowCache.UnitBytes - 1) / RowCache.UnitBytes;

    /// <summary>The revision that made it.</summary>
    public Revision Revision => new(MemoryMarshal.Read<long>(_bytes));

    /// <summary>The revision of the View that it was read from: it was so there, and may have been for long.</summary>
    public Revision Seen => new(MemoryMarshal.Read<long>(_bytes.AsSpan(ReadAt)));

    public ReadOnlySpan<byte> DataKey => _bytes.AsSpan(Key, KeyBytes);

    public DataRow Row => DataRow.Parse(_bytes.AsSpan(Key + KeyBytes));

    /// <summary><see cref="DataRow.Value"/> without parsing the row, which it ends.</summary>
    public ReadOnlySpan<byte> Value => _bytes.AsSpan(^BinaryPrimitives.ReadUInt16LittleEndian(_bytes.AsSpan(ValueLength)));

    /// <summary><see cref="DataRow.IsReference"/> without parsing the row.</summary>
    public bool IsReference => _bytes![Reference] != 0;

    /// <summary>Asked for since the hand came by. A lost write costs a place too early, no more.</summary>
    public bool IsUsed => _bytes![Used] != 0;

    private int KeyBytes => BinaryPrimitives.ReadUInt16LittleEndian(_bytes.AsSpan(KeyLength));

    /// <summary>Written only where it changes: a line of the cache that all processors read is not taken from them.</summary>
    public void Mark(bool used)
    {
        if (Found && IsUsed != used)
        {
            _bytes![Used] = used ? (byte)1 : (byte)0;
        }
    }
}
