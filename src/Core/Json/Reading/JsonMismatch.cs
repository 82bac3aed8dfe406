using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>
/// Explains an error of the serializer by the type: which property it concerns, and what that property needs. The
/// serializer's own message and path are not used, because they quote values and the keys of dictionaries.
/// </summary>
internal static class JsonMismatch
{
    /// <summary>Completes "The value is not JSON of type T:".</summary>
    /// <param name="json">The text to which the position of the error refers.</param>
    public static string Describe(JsonException error, ReadOnlySpan<byte> json, JsonShape shape, JsonSerializerOptions options)
    {
        if (error is StoredNameException)
        {
            return error.Message;
        }

        if (json.IsEmpty)
        {
            return "it is empty";
        }

        try
        {
            var reader = JsonNormalizer.ReaderOf(json, options);
            ThrowIfMalformed(reader);
            reader.Read();
            return Find(ref reader, shape, "", OffsetOf(error, json)) ?? PositionOf(error);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return shape.Cell is null ? PositionOf(error) : Expectation(shape, "");
        }
    }

    public static string PositionOf(JsonException error) =>
        $"see line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}";

    private static void ThrowIfMalformed(Utf8JsonReader reader)
    {
        reader.Read();
        reader.Skip();
        reader.Read();
    }

    private static long OffsetOf(JsonException error, ReadOnlySpan<byte> json)
    {
        var start = 0;
        for (var line = 0; line < error.LineNumber; line++)
        {
            start += json[start..].IndexOf((byte)'\n') + 1;
        }

        return start + (error.BytePositionInLine ?? json.Length);
    }

    /// <summary>Reads one value. Returns null if the error lies behind it.</summary>
    private static string? Find(ref Utf8JsonReader reader, JsonShape shape, string path, long offset)
    {
        var inner = reader;
        reader.Skip();
        if (reader.BytesConsumed < offset)
        {
            return null;
        }

        var problem = inner.TokenType switch
        {
            JsonTokenType.StartObject when shape.Members is { } members => FindInObject(inner, members.ActualAt(inner, out _), path, offset),
            JsonTokenType.StartObject when shape.Values is { } values => FindInCollection(inner, values, path, offset),
            JsonTokenType.StartArray when shape.Items is { } items => FindInCollection(inner, items, path, offset),
            JsonTokenType.Null => NotNullable(shape, path),
            JsonTokenType.String when CellText.IsNull(CellText.Of(ref inner)) => NotNullable(shape, path),
            _ => null,
        };
        return problem ?? Expectation(shape, path);
    }

    private static string? FindInCollection(Utf8JsonReader reader, JsonShape items, string path, long offset)
    {
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject))
        {
            if (reader.TokenType != JsonTokenType.PropertyName && Find(ref reader, items, $"{path}[]", offset) is { } problem)
            {
                return problem;
            }

            if (reader.BytesConsumed >= offset)
            {
                return null;
            }
        }

        return null;
    }

    private static string? FindInObject(Utf8JsonReader reader, ObjectShape shape, string path, long offset)
    {
        var (missing, hint) = (shape.Properties.Where(property => property.IsRequired).ToList(), 0);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = shape.Match(ref reader, ref hint);
            reader.Read();
            if (name.Property is { } property)
            {
                missing.Remove(property);
                if (Find(ref reader, property.Shape, PathOf(property), offset) is { } problem)
                {
                    return problem;
                }

                continue;
            }

            reader.Skip();
            if (reader.BytesConsumed >= offset)
            {
                return $"{JsonShape.NameOf(shape.Type)} does not accept the stored property {name}";
            }
        }

        return missing is [var first, ..] ? $"it lacks the required property {PathOf(first)}, of type {first.Shape.TypeName}" : null;

        string PathOf(PropertyShape property) => path.Length == 0 ? property.MemberName : $"{path}.{property.MemberName}";
    }

    private static string? NotNullable(JsonShape shape, string path) => shape.Cell is not null || shape.IsComposite
        ? $"{SubjectOf(path)} has no value, and its type {shape.TypeName} is not nullable"
        : null;

    private static string Expectation(JsonShape shape, string path)
    {
        var example = shape.Cell is { } cell ? $", such as {cell.Example}" : "";
        return $"{SubjectOf(path)} must be a valid {shape.TypeName}{example}";
    }

    private static string SubjectOf(string path) => path switch
    {
        "" => "it",
        "[]" => "an item",
        _ => $"property {path}",
    };
}
