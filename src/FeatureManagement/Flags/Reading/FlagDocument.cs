using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// The stored form of a flag: an object of Microsoft's FeatureFlag v2 schema, or <c>on</c>, <c>off</c>, <c>true</c> or <c>false</c>.
/// Several threads can read it, as long as none changes it.
/// </summary>
internal sealed class FlagDocument
{
    /// <summary>The name that percentages hash instead of the name of the flag.</summary>
    public const string SeedField = "rollout_seed";

    /// <summary>Keeps the text of a flag that was switched off while it was not valid JSON.</summary>
    public const string InvalidTextField = "invalid_definition";

    // The library reads a flag as configuration, which looks through all values for each one that is an object, an array or empty.
    private const int MaxValues = 20_000;
    private const int MaxContainers = 500;

    /// <summary>Configuration keeps the whole path of each value.</summary>
    private const int MaxPathChars = 4_000_000;

    /// <summary>Configuration ignores the case of names.</summary>
    public static readonly JsonNodeOptions Names = new() { PropertyNameCaseInsensitive = true };

    /// <summary>Configuration permits 64 levels, and has a flag at the fourth.</summary>
    private static readonly JsonDocumentOptions Syntax = new()
    {
        AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = 60,
    };

    private int _values;
    private int _containers;
    private long _pathChars;

    private FlagDocument()
    {
    }

    public JsonObject Json { get; private set; } = new(Names);

    /// <summary>The word that the flag is stored as, in lower case; null for JSON.</summary>
    public string? Word { get; private init; }

    /// <summary>A name that one object has twice. The last value counts.</summary>
    public string? RepeatedName { get; private set; }

    /// <summary>Throws <see cref="InvalidFlagException"/> if the field is neither true nor false.</summary>
    public bool IsEnabled
    {
        get
        {
            const string Rule = "'enabled' must be true or false";
            var text = Json.Text("enabled");
            if (string.IsNullOrEmpty(text))
            {
                return false;
            }

            return bool.TryParse(text, out var isEnabled) ? isEnabled : throw new InvalidFlagException($"{Rule}, not '{text}'", Rule);
        }
    }

    /// <summary>The entries of <c>client_filters</c> that the library does not skip, without a <see cref="FlagExtension"/>.</summary>
    public IEnumerable<JsonObject> Filters =>
        Json["conditions"].Objects("client_filters").Where(filter => HasName(filter) && !FlagExtension.IsFilter(filter));

    /// <summary>The entries of <c>variants</c> that the library does not skip.</summary>
    public IEnumerable<JsonObject> Variants => Json.Objects("variants").Where(HasName);

    /// <summary>Whether all filters must match. Otherwise one is enough.</summary>
    public bool RequiresAll => Json["conditions"].Text("requirement_type")?.Trim().ToUpperInvariant() is "ALL" or "1";

    public bool HasUnnamedFilter =>
        Json["conditions"].Field("client_filters") is JsonArray all && all.Count != all.OfType<JsonObject>().Count(HasName);

    /// <summary>Throws <see cref="InvalidFlagException"/>.</summary>
    /// <param name="text">Null for a value that is not text.</param>
    public static FlagDocument Parse(string? text)
    {
        const string Forms = "it must be on, off, true, false or a JSON object";
        var trimmed = text?.TrimStart('\uFEFF').Trim() ?? throw new InvalidFlagException("it is not text. Save it as UTF-8");
        if (trimmed.Length <= 5 && trimmed.ToLowerInvariant() is ("on" or "off" or "true" or "false") and var word)
        {
            return new() { Word = word, Json = new(Names) { ["enabled"] = word is "on" or "true" } };
        }

        if (!BeginsAsJson(trimmed))
        {
            throw new InvalidFlagException(Forms);
        }

        try
        {
            using var json = JsonDocument.Parse(text.TrimStart('\uFEFF'), Syntax);
            var document = new FlagDocument();
            document.Json = document.Copy(json.RootElement.Clone(), pathChars: 0) as JsonObject ?? throw new InvalidFlagException(Forms);
            return document;
        }
        catch (JsonException e)
        {
            throw new InvalidFlagException($"it is not valid JSON, at line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}");
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            throw new InvalidFlagException("it is not valid JSON: it has an escape that is not a character");
        }
    }

    /// <summary>Whether a text was meant to be an object, which a comment may precede.</summary>
    public static bool BeginsAsJson(string text) => text.AsSpan().TrimStart('\uFEFF').TrimStart() is ['{', ..] or ['/', '/' or '*', ..];

    public static string TextOf(JsonNode node, bool isIndented = false) => Encoding.UTF8
        .GetString(node.ToUtf8(new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, Indented = isIndented }))
        .Replace("\r\n", "\n", StringComparison.Ordinal);

    public IEnumerable<JsonObject> FiltersOf(FilterKind kind) => Filters.Where(filter => FilterNames.KindOf(filter.Text("name")!) == kind);

    /// <summary>Null if the flag is within the limits of a node.</summary>
    public InvalidFlagException? FindExcess() => _values > MaxValues || _containers > MaxContainers || _pathChars > MaxPathChars
        ? new($"it has more than {MaxValues} JSON values, more than {MaxContainers} that are objects, arrays or empty, or very long names")
        : null;

    private static bool HasName(JsonObject entry) => entry["name"] is JsonValue name && name.ToString().Length > 0;

    /// <summary>Makes all nodes now. Parsed ones are made on first use, which can throw and is not safe for several threads.</summary>
    private JsonNode? Copy(JsonElement element, int pathChars)
    {
        _values++;
        _pathChars += pathChars;
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                _containers++;
                var fields = new JsonObject(Names);
                foreach (var field in element.EnumerateObject())
                {
                    RepeatedName ??= fields.ContainsKey(field.Name) ? field.Name : null;
                    fields[field.Name] = Copy(field.Value, pathChars + field.Name.Length + 1);
                }

                return fields;
            case JsonValueKind.Array:
                _containers++;
                return new JsonArray(Names, [.. element.EnumerateArray().Select(item => Copy(item, pathChars))]);
            case JsonValueKind.String:
                var text = element.GetString()!;
                _containers += text.Length == 0 ? 1 : 0;
                return text;
            case JsonValueKind.Null:
                _containers++;
                return null;
            default:
                return JsonValue.Create(element);
        }
    }
}
