using System.Text.Json;
using System.Text.Unicode;

namespace Quicksilver.Model;

/// <summary>
/// Whether bytes are one JSON value (RFC 8259) in UTF-8, of whole letters, at most 64 levels deep. Members of different builds must agree on it:
/// the reader of the framework is used for the grammar only, which does not change, and a test holds on to the rest.
/// </summary>
internal static class JsonText
{
    public const int MaxDepth = 64;

    internal static readonly JsonReaderOptions Options = new() { MaxDepth = MaxDepth };

    /// <summary>What is wrong, to be read behind the name of the value; null where nothing is.</summary>
    public static string? ProblemOf(ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty || !Utf8.IsValid(text))
        {
            return text.IsEmpty ? "is empty, which is not JSON" : "is not JSON: it is not UTF-8";
        }

        var reader = new Utf8JsonReader(text, Options);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName && reader.ValueIsEscaped && CountLetters(reader.ValueSpan) < 0)
                {
                    return $"is not JSON: the text at byte {reader.TokenStartIndex} has half a letter";
                }
            }

            return null;
        }
        catch (JsonException)
        {
            return $"is not JSON, from byte {reader.BytesConsumed} on";
        }
    }

    /// <summary>Unicode code points of a text as it is written, with its escapes; below 0 where one is half a surrogate pair.</summary>
    public static int CountLetters(ReadOnlySpan<byte> text)
    {
        var count = 0;
        for (var letters = new JsonLetters(text); letters.Next(out var letter); count++)
        {
            if (letter == JsonLetters.Half)
            {
                return -1;
            }
        }

        return count;
    }
}
