using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Core;

/// <summary>Converts between JSON trees and their stored text.</summary>
internal static class JsonText
{
    public static byte[] Of(JsonNode? json, bool isIndented = false, JavaScriptEncoder? encoder = null)
    {
        if (json is null)
        {
            return "null"u8.ToArray();
        }

        var bytes = new ArrayBufferWriter<byte>();
        encoder ??= JavaScriptEncoder.UnsafeRelaxedJsonEscaping;
        using (var writer = new Utf8JsonWriter(bytes, new() { Encoder = encoder, Indented = isIndented, NewLine = "\n" }))
        {
            json.WriteTo(writer);
        }

        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>The text of a JSON string; null for any other JSON.</summary>
    public static string? StringOf(JsonNode? json) =>
        json?.GetValueKind() == JsonValueKind.String ? json.GetValue<string>() : null;

    /// <summary>The object or list that a cell holds as text; null if the JSON is not such a cell.</summary>
    public static JsonNode? Unpack(JsonNode? json, JsonShape shape) =>
        shape.IsComposite && StringOf(json) is { } cell && CellText.Unpack(cell, shape) is { } inner ? JsonNode.Parse(inner) : null;
}
