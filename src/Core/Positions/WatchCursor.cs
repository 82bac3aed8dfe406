using System.ComponentModel;
using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The position of a watch: it has delivered all changes up to here, and none after. As text it can be stored, to resume the watch in another process
/// or region.
/// </summary>
[GenerateSerializer, Immutable, Alias("qs.WatchCursor")]
[JsonConverter(typeof(ModelJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
[TypeConverter(typeof(TextConverter))]
public readonly record struct WatchCursor(
    [property: Id(0)] ClusterUuid Cluster, [property: Id(1)] KeyspaceId Keyspace, [property: Id(2)] LogPosition Position)
{
    private const byte Version = 1;
    private const int ContentBytes = ClusterUuid.SizeBytes + 4 + CheckedText.PositionBytes;

    /// <summary>Characters of the text form.</summary>
    public const int TextLength = 71;

    /// <summary>Reads the text form. Returns false if it is not a cursor, or was changed or truncated.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out WatchCursor cursor)
    {
        cursor = default;
        Span<byte> content = stackalloc byte[ContentBytes];
        if (!CheckedText.TryDecode(text, Version, content))
        {
            return false;
        }

        var reader = new ByteReader(content);
        var cluster = ClusterUuid.Read(reader.Take(ClusterUuid.SizeBytes));
        var keyspace = new KeyspaceId(reader.ReadUInt32());
        if (!CheckedText.TryReadPosition(ref reader, out var position))
        {
            return false;
        }

        cursor = new(cluster, keyspace, position);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        var writer = new ByteWriter(ContentBytes);
        Cluster.Write(writer.Reserve(ClusterUuid.SizeBytes));
        writer.WriteUInt32(Keyspace.Value);
        CheckedText.WritePosition(writer, Position);
        return CheckedText.Encode(Version, writer.WrittenSpan);
    }
}
