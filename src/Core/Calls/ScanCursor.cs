using System.Security.Cryptography;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a page of a scan was read from. It is the default value in a keyspace that has had no bulk transaction.</summary>
/// <param name="Bulk">The revision of the keyspace's latest bulk transaction at that page.</param>
/// <param name="Page">The revision of the page.</param>
internal readonly record struct ScanSeen(Revision Bulk, Revision Page);

/// <summary>
/// Where a scan goes on: version, last key, and a tag over cluster, keyspace, direction, bounds and key. A cursor of another cluster,
/// keyspace, direction or range, or a changed one, does not fit its tag and is refused. It grants nothing that a scan with other bounds
/// would not, so the tag guards against mistakes, not against an adversary who knows the cluster uuid (docs/internals/design/reads.md).
/// </summary>
internal static class ScanCursor
{
    /// <summary>The problem of a page that would have a part of a bulk transaction.</summary>
    public const string Overtaken =
        "A bulk transaction has changed these keys between two pages, and the node no longer has the state in which the scan began. "
        + "Start the scan again, without a cursor";

    /// <summary>The long version has a <see cref="ScanSeen"/>. Nodes below feature level 10 know only the short one.</summary>
    private const byte ShortVersion = 2, LongVersion = 3;
    private const int TagBytes = 16;

    public static byte[] Encode(
        ClusterUuid cluster, KeyspaceId keyspace, ScanRequest request, ReadOnlySpan<byte> lastKey, ScanSeen seen = default)
    {
        var writer = new ByteWriter(lastKey.Length + 48);
        writer.WriteByte(seen == default ? ShortVersion : LongVersion);
        WritePlace(writer, lastKey, seen);
        writer.WriteRaw(Tag(cluster, keyspace, request, lastKey, seen));
        return writer.ToArray();
    }

    /// <summary>The key to go on after; false where the cursor is not one that this cluster made for this scan.</summary>
    public static bool TryDecode(
        ClusterUuid cluster, KeyspaceId keyspace, ScanRequest request, out ReadOnlySpan<byte> lastKey, out ScanSeen seen)
    {
        lastKey = default;
        seen = default;
        try
        {
            var reader = new ByteReader(request.Cursor.Span);
            var version = reader.ReadByte();
            if (version is not (ShortVersion or LongVersion))
            {
                return false;
            }

            var key = reader.ReadBytes(Limits.MaxKeyBytes, "the key's length");
            seen = version == LongVersion ? new(new(reader.ReadVarint()), new(reader.ReadVarint())) : default;
            var tag = reader.Take(TagBytes);
            reader.ExpectEnd();
            if (key.IsEmpty || !CryptographicOperations.FixedTimeEquals(tag, Tag(cluster, keyspace, request, key, seen)))
            {
                return false;
            }

            lastKey = key;
            return true;
        }
        catch (MalformedDataException)
        {
            return false;
        }
    }

    private static void WritePlace(ByteWriter writer, ReadOnlySpan<byte> lastKey, ScanSeen seen)
    {
        writer.WriteBytes(lastKey);
        if (seen != default)
        {
            writer.WriteVarint(seen.Bulk.Value);
            writer.WriteVarint(seen.Page.Value);
        }
    }

    private static ReadOnlySpan<byte> Tag(
        ClusterUuid cluster, KeyspaceId keyspace, ScanRequest request, ReadOnlySpan<byte> lastKey, ScanSeen seen)
    {
        var writer = new ByteWriter(lastKey.Length + 64);
        cluster.Write(writer.Reserve(ClusterUuid.SizeBytes));
        writer.WriteUInt32(keyspace.Value);
        writer.WriteByte((byte)(request.Flags & ScanFlags.Reverse));
        writer.WriteBytes(request.Prefix.Span);
        writer.WriteBytes(request.Start.Span);
        writer.WriteBytes(request.End.Span);
        WritePlace(writer, lastKey, seen);
        return SHA256.HashData(writer.WrittenSpan).AsSpan(0, TagBytes);
    }
}
