using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Dashboard;

/// <summary>The members of a JSON object, as cells of a table. All are sent as text, because a browser would round numbers.</summary>
/// <param name="Omitted">The number of members beyond <see cref="MaxFields"/>, and of those with too long a name.</param>
internal sealed record JsonRow(IReadOnlyList<JsonRow.Field> Fields, int Omitted)
{
    public const int MaxFields = 64;

    /// <summary>Of a name or a cell, in UTF-16 code units.</summary>
    public const int MaxLength = 160;

    /// <param name="Kind"><c>string</c>, <c>number</c>, <c>literal</c> or <c>nested</c>.</param>
    /// <param name="Text">The contents of a string, or any other value as it was written. An ellipsis marks a truncation.</param>
    internal sealed record Field(string Name, string Kind, string Text);

    /// <summary>Returns null unless the value is one JSON object in which no name occurs twice.</summary>
    public static JsonRow? Read(ReadOnlyMemory<byte> value)
    {
        var json = value.Span.StartsWith(Encoding.UTF8.Preamble) ? value[Encoding.UTF8.Preamble.Length..] : value;

        // This spares most other values the cost of an exception.
        if (json.Span.TrimStart(" \t\r\n"u8) is not ([(byte)'{', ..] or [(byte)'/', (byte)'/' or (byte)'*', ..]))
        {
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(json, TextFile.JsonOptions with { AllowDuplicateProperties = false });
            var root = document.RootElement;
            var fields = root.EnumerateObject().Where(member => member.Name.Length <= MaxLength).Take(MaxFields).Select(FieldOf).ToList();
            return new(fields, root.GetPropertyCount() - fields.Count);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The second is thrown for a value that is not an object, and for a string that is not valid Unicode.
            return null;
        }
    }

    private static Field FieldOf(JsonProperty member)
    {
        var kind = member.Value.ValueKind switch
        {
            JsonValueKind.String => "string",
            JsonValueKind.Number => "number",
            JsonValueKind.Object or JsonValueKind.Array => "nested",
            _ => "literal",
        };
        var text = member.Value.ValueKind == JsonValueKind.String ? member.Value.GetString()! : member.Value.GetRawText();
        if (text.Length > MaxLength)
        {
            var length = char.IsLowSurrogate(text[MaxLength]) ? MaxLength - 1 : MaxLength;
            text = $"{text.AsSpan(0, length)}…";
        }

        return new(member.Name, kind, text);
    }
}
