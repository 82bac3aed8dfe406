using System.ComponentModel;
using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// What a session has seen: cluster and position. As text it fits into a cookie or a header, to continue the session in another process. It is not a
/// credential and not encrypted.
/// </summary>
[GenerateSerializer, Immutable, Alias("qs.SessionToken")]
[JsonConverter(typeof(ModelJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
[TypeConverter(typeof(TextConverter))]
public readonly record struct SessionToken([property: Id(0)] ClusterUuid Cluster, [property: Id(1)] LogPosition Position)
{
    private const byte Version = 1;
    private const int ContentBytes = ClusterUuid.SizeBytes + CheckedText.PositionBytes;

    /// <summary>Characters of the text form.</summary>
    public const int TextLength = 66;

    /// <summary>Reads the text form. Returns false if it is not a token, or was changed or truncated.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out SessionToken token)
    {
        token = default;
        Span<byte> content = stackalloc byte[ContentBytes];
        if (!CheckedText.TryDecode(text, Version, content))
        {
            return false;
        }

        var reader = new ByteReader(content);
        var cluster = ClusterUuid.Read(reader.Take(ClusterUuid.SizeBytes));
        if (!CheckedText.TryReadPosition(ref reader, out var position))
        {
            return false;
        }

        token = new(cluster, position);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        var writer = new ByteWriter(ContentBytes);
        Cluster.Write(writer.Reserve(ClusterUuid.SizeBytes));
        CheckedText.WritePosition(writer, Position);
        return CheckedText.Encode(Version, writer.WrittenSpan);
    }
}
