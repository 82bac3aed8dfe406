using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>Rewrites the few strings of the serializer that <see cref="JsonNormalizer"/> would not read back as they are.</summary>
internal static class JsonRespeller
{
    public static byte[] Run(byte[] json, JsonShape shape, JsonSerializerOptions options)
    {
        var text = new JsonSplicer(json);
        try
        {
            var reader = JsonNormalizer.ReaderOf(json, options);
            reader.Read();
            Visit(ref reader, shape, ref text);
            return text.Mark == default ? json : text.Finish().ToArray();
        }
        finally
        {
            text.Dispose();
        }
    }

    private static void Visit(scoped ref Utf8JsonReader reader, JsonShape shape, scoped ref JsonSplicer text)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject when shape.Members is not null || shape.Values is not null:
                var members = shape.Members?.ActualAt(reader, out _);
                while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
                {
                    var inner = shape.Values ?? members!.Find(CellText.Of(ref reader))?.Shape ?? JsonShape.Unknown;
                    Respell(ref reader, shape.Keys, ref text);
                    reader.Read();
                    Visit(ref reader, inner, ref text);
                }

                break;
            case JsonTokenType.StartArray when shape.Items is { } items:
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                {
                    Visit(ref reader, items, ref text);
                }

                break;
            case JsonTokenType.String:
                Respell(ref reader, shape.Cell, ref text);
                break;
            default:
                reader.Skip();
                break;
        }
    }

    private static void Respell(scoped ref Utf8JsonReader reader, CellType? cell, scoped ref JsonSplicer text)
    {
        if (cell?.Respell(ref reader) is { } json)
        {
            text.ReplaceString(ref reader, json);
        }
    }
}
