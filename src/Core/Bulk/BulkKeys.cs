using System.Buffers.Binary;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The hidden rows of bulk transactions. Their keys are below <see cref="ValueKeys.Prefix"/>, so reads leave them out.</summary>
internal static class BulkKeys
{
    private const int IdAt = 6;
    private const int IndexAt = IdAt + ValueId.SizeBytes;
    private const int PartBytes = IndexAt + sizeof(uint);

    /// <summary>The prefix of the keys of all parts.</summary>
    public static ReadOnlySpan<byte> Parts => [0xff, 0xff, (byte)'q', (byte)'s', 0, (byte)'b'];

    /// <summary>The key of the <c>BulkMark</c>. The row has the revision of the keyspace's latest bulk transaction.</summary>
    public static ReadOnlySpan<byte> Last => [0xff, 0xff, (byte)'q', (byte)'s', 0, (byte)'l'];

    public static Key PartOf(ValueId upload, int index)
    {
        Span<byte> key = stackalloc byte[PartBytes];
        Parts.CopyTo(key);
        upload.Write(key[IdAt..]);
        BinaryPrimitives.WriteInt32BigEndian(key[IndexAt..], index);
        return Key.From(key);
    }

    public static bool IsPart(ReadOnlySpan<byte> key) => key.Length == PartBytes && key[0] == 0xff && key.StartsWith(Parts);

    public static ValueId UploadOf(ReadOnlySpan<byte> part) => ValueId.Read(part[IdAt..]);
}
