using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;

namespace Quicksilver.Api;

/// <summary>The stored form of a flag: an object of Microsoft's FeatureFlag v2 schema, or <c>on</c>, <c>off</c>, <c>true</c> or <c>false</c>.</summary>
internal static class FlagJson
{
    // The library reads a flag as configuration, which looks through all values for each one that is an object, an array or empty.
    private const int MaxValues = 20_000;
    private const int MaxContainers = 500;

    /// <summary>Configuration ignores the case of names.</summary>
    public static readonly JsonNodeOptions Names = new() { PropertyNameCaseInsensitive = true };

    private static readonly JsonDocumentOptions Syntax = new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = 32 };

    /// <summary>Throws <see cref="FormatException"/>, whose message completes "the flag is invalid:".</summary>
    public static JsonObject Parse(ReadOnlySpan<byte> value)
    {
        value = value.StartsWith(Encoding.UTF8.Preamble) ? value[Encoding.UTF8.Preamble.Length..] : value;
        if (StateOf(value) is { } enabled)
        {
            return new(Names) { ["enabled"] = enabled };
        }

        if (!Utf8.IsValid(value) || !value.TrimStart(" \t\r\n"u8).StartsWith("{"u8))
        {
            throw new FormatException("it must be on, off, true, false or a JSON object in UTF-8");
        }

        try
        {
            ThrowIfTooLarge(value);
            var flag = JsonNode.Parse(value, Names, Syntax)!.AsObject();
            Expand(flag);
            return flag;
        }
        catch (JsonException e)
        {
            throw new FormatException($"it is not valid JSON, at line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}");
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            throw new FormatException("it has a name twice in one object, or an escape that is not a character");
        }
    }

    /// <summary>Null for a value that is not one of the four words.</summary>
    public static bool? StateOf(ReadOnlySpan<byte> value)
    {
        var word = value.Trim(" \t\r\n"u8);
        return Ascii.EqualsIgnoreCase(word, "on"u8) || Ascii.EqualsIgnoreCase(word, "true"u8) ? true
            : Ascii.EqualsIgnoreCase(word, "off"u8) || Ascii.EqualsIgnoreCase(word, "false"u8) ? false
            : null;
    }

    private static void ThrowIfTooLarge(ReadOnlySpan<byte> value)
    {
        var reader = new Utf8JsonReader(value, new JsonReaderOptions { AllowTrailingCommas = true, CommentHandling = Syntax.CommentHandling, MaxDepth = Syntax.MaxDepth });
        var (values, containers) = (0, 0);
        while (reader.Read())
        {
            values += reader.TokenType is JsonTokenType.PropertyName or JsonTokenType.EndObject or JsonTokenType.EndArray ? 0 : 1;
            containers += reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray or JsonTokenType.Null || reader.ValueSpan.IsEmpty ? 1 : 0;
            if (values > MaxValues || containers > MaxContainers)
            {
                throw new FormatException($"it has more than {MaxValues} JSON values, or more than {MaxContainers} that are objects, arrays or empty");
            }
        }
    }

    /// <summary>Nodes are read on first use. Afterwards none throws, and several threads can read them.</summary>
    private static void Expand(JsonNode? node)
    {
        if (node?.GetValueKind() == JsonValueKind.String)
        {
            _ = node.GetValue<string>();
        }

        foreach (var child in node is JsonObject fields ? fields.Select(field => field.Value) : node as JsonArray ?? Enumerable.Empty<JsonNode?>())
        {
            Expand(child);
        }
    }
}
