using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>The forms of a cell that do not depend on a <see cref="CellType"/>: null, JSON and arrays.</summary>
internal static partial class CellText
{
    /// <summary>The text of the current token, without quotes and escapes.</summary>
    public static string Of(ref Utf8JsonReader reader) =>
        reader.ValueIsEscaped ? reader.GetString()! : Encoding.UTF8.GetString(reader.ValueSpan);

    public static string Quote(string text) =>
        $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    /// <summary>PostgreSQL and SQLite export null as an empty cell, SQL Server as NULL, and MySQL as \N.</summary>
    public static bool IsNull(string text) => text.Trim() is "" or "NULL" or "null" or @"\N";

    /// <summary>The JSON of the object or list in a cell; null if the cell holds nothing of that shape.</summary>
    public static string? Unpack(string text, JsonShape shape)
    {
        text = text.Trim();
        if (shape.Items is not null && text.StartsWith('{'))
        {
            return FromArray(text);
        }

        return text.StartsWith(shape.Items is null ? '{' : '[') && IsJson(text) ? text : null;
    }

    private static bool IsJson(string text)
    {
        try
        {
            JsonDocument.Parse(text).Dispose();
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Reads an array of PostgreSQL that has one dimension, such as <c>{a,"b c",NULL}</c>.</summary>
    private static string? FromArray(string text)
    {
        var array = ArrayPattern().Match(text);
        return array.Success ? $"[{string.Join(',', array.Groups["item"].Captures.Select(JsonOf))}]" : null;

        static string JsonOf(Capture item) => item.Value switch
        {
            "NULL" => "null",
            ['"', .. var quoted, _] => Quote(EscapePattern().Replace(quoted, "$1")),
            var plain => Quote(plain),
        };
    }

    [GeneratedRegex("""^\{(?>(?<item>"(?>[^"\\]+|\\.)*"|[^{}",\\ \t\r\n]+)(?:,(?!\})|(?=\})))*\}\z""", RegexOptions.Singleline)]
    private static partial Regex ArrayPattern();

    [GeneratedRegex(@"\\(.)", RegexOptions.Singleline)]
    private static partial Regex EscapePattern();
}
