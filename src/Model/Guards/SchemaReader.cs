using System.Globalization;
using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Reads a schema, once. Throws <see cref="FormatException"/> where it is none, or has a keyword that is not known here.</summary>
internal sealed class SchemaReader
{
    /// <summary>Most names that an object must have: they are counted on the stack.</summary>
    private const int MaxRequired = 200;

    /// <summary>Most steps of all patterns together: six letters can need a thousand, and each hub member keeps them in memory.</summary>
    private const int MaxSteps = 20_000;

    /// <summary>Most schemas within each other that a schema leads to for the same value, by "$ref", "anyOf" and the like. More is one that leads to itself.</summary>
    private const int MaxParts = 32;

    /// <summary>What says nothing about a value. Of "format" the standard says so, too.</summary>
    private static readonly HashSet<string> Notes = ["$schema", "$id", "$comment", "$defs", "definitions", "title", "description", "default", "examples", "deprecated", "readOnly", "writeOnly", "format"];

    private static readonly string[] Keywords =
    [
        "$ref", "additionalProperties", "allOf", "anyOf", "const", "else", "enum", "exclusiveMaximum", "exclusiveMinimum", "if", "items", "maximum", "maxItems", "maxLength",
        "maxProperties", "minimum", "minItems", "minLength", "minProperties", "not", "oneOf", "pattern", "patternProperties", "properties", "required", "then", "type",
    ];

    private readonly JsonElement _root;

    // Where others lead, by the way there.
    private readonly Dictionary<string, SchemaNode> _places = new(StringComparer.Ordinal);
    private readonly Queue<(SchemaNode Node, JsonElement Schema)> _open = new();

    private readonly Dictionary<SchemaNode, int> _heights = [];

    private int _steps;

    private SchemaReader(JsonElement root) => _root = root;

    public static SchemaNode Read(string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text, new() { MaxDepth = JsonText.MaxDepth });
            var reader = new SchemaReader(json.RootElement);
            var root = reader.Find("#");
            while (reader._open.TryDequeue(out var next))
            {
                reader.Fill(next.Node, next.Schema);
            }

            foreach (var node in reader._places.Values)
            {
                reader.MeasureParts(node, 0);
            }

            return root;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The second one of text with half a letter.
            throw new FormatException($"the schema is not JSON: {e.Message.Split(". ")[0]}", e);
        }
    }

    /// <summary>The schema at a JSON pointer, to be filled in later: it may lead back here.</summary>
    private SchemaNode Find(string place)
    {
        if (_places.TryGetValue(place, out var known))
        {
            return known;
        }

        var found = _root;
        foreach (var part in place.Split('/').Skip(1))
        {
            var name = part.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);
            found = found.ValueKind == JsonValueKind.Object && found.TryGetProperty(name, out var next) ? next
                : found.ValueKind == JsonValueKind.Array && int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var index) && index < found.GetArrayLength() ? found[index]
                : throw new FormatException($"the schema has no '{Names.Shown(place)}'");
        }

        if (place != "#" && !place.StartsWith("#/", StringComparison.Ordinal))
        {
            throw new FormatException($"the schema leads to '{Names.Shown(place)}'; $ref must lead to a place in it, such as '#/$defs/NAME'");
        }

        var node = new SchemaNode();
        _places.Add(place, node);
        _open.Enqueue((node, found));
        return node;
    }

    /// <summary>How many schemas there are within each other for the value of this one.</summary>
    private int MeasureParts(SchemaNode node, int above)
    {
        if (_heights.TryGetValue(node, out var height))
        {
            return height;
        }

        height = above > MaxParts ? int.MaxValue : node.Parts.Select(part => 1 + MeasureParts(part, above + 1)).DefaultIfEmpty().Max();
        _heights[node] = height <= MaxParts ? height
            : throw new FormatException($"the schema leads to itself, or to more than {MaxParts} schemas within each other, without a step into the value");
        return height;
    }

    private SchemaNode Read(JsonElement schema)
    {
        var node = new SchemaNode();
        Fill(node, schema);
        return node;
    }

    private void Fill(SchemaNode node, JsonElement schema)
    {
        if (schema.ValueKind is JsonValueKind.True or JsonValueKind.False)
        {
            node.Types = schema.ValueKind == JsonValueKind.True ? JsonTypes.All : JsonTypes.None;
            return;
        }

        foreach (var keyword in Members(schema, "a schema"))
        {
            if (!Notes.Contains(keyword.Name))
            {
                Fill(node, keyword.Name, keyword.Value);
            }
        }
    }

    private void Fill(SchemaNode node, string keyword, JsonElement value)
    {
        switch (keyword)
        {
            case "type":
                var names = value.ValueKind == JsonValueKind.Array ? value.EnumerateArray().Select(name => Text(name, keyword)).ToList() : [Text(value, keyword)];
                node.Types = names.Aggregate(JsonTypes.None, (types, name) => types | TypeOf(name));
                node.TypeNames = string.Join(" or ", names);
                break;
            case "const":
                node.Values = [ReadValue(value)];
                break;
            case "enum":
                node.Values = [.. Items(value, keyword).Select(ReadValue)];
                break;
            case "$ref":
                node.AllOf = [.. node.AllOf, Find(Text(value, keyword))];
                break;
            case "allOf":
                node.AllOf = [.. node.AllOf, .. Items(value, keyword).Select(Read)];
                break;
            case "anyOf":
                node.AnyOf = [.. Items(value, keyword).Select(Read)];
                break;
            case "oneOf":
                node.OneOf = [.. Items(value, keyword).Select(Read)];
                break;
            case "not":
                node.Not = Read(value);
                break;
            case "if":
                node.If = Read(value);
                break;
            case "then":
                node.Then = Read(value);
                break;
            case "else":
                node.Else = Read(value);
                break;
            case "pattern":
                node.Pattern = ReadPattern(Text(value, keyword));
                break;
            case "patternProperties":
                node.PropertyPatterns = [.. Members(value, keyword).Select(member => (ReadPattern(member.Name), Read(member.Value)))];
                break;
            case "properties":
                node.Properties = [.. Members(value, keyword).Select(member => (Encoding.UTF8.GetBytes(member.Name), Read(member.Value)))];
                break;
            case "additionalProperties":
                node.OtherProperties = Read(value);
                break;
            case "required":
                node.Required = [.. Items(value, keyword).Select(name => Encoding.UTF8.GetBytes(Text(name, keyword)))];
                _ = node.Required.Length <= MaxRequired ? 0 : throw new FormatException($"an object of the schema requires {node.Required.Length} properties; the limit is {MaxRequired}");
                break;
            case "items":
                node.Items = Read(value);
                break;
            default:
                FillRange(node, keyword, value);
                break;
        }
    }

    private JsonPattern ReadPattern(string text)
    {
        var pattern = PatternReader.Read(text);
        _steps += pattern.StepCount;
        return _steps <= MaxSteps ? pattern : throw new FormatException($"the patterns of the schema need more than {MaxSteps} steps together: a letter is one, and 'a{{100}}' a hundred");
    }

    private static void FillRange(SchemaNode node, string keyword, JsonElement value)
    {
        switch (keyword)
        {
            case "minimum" when !(node.Numbers is { IsAboveLeast: true }):
                node.Numbers = node.Numbers with { Least = Number(value, keyword) };
                break;
            case "exclusiveMinimum" when node.Numbers.Least is null:
                node.Numbers = node.Numbers with { Least = Number(value, keyword), IsAboveLeast = true };
                break;
            case "maximum" when !(node.Numbers is { IsBelowMost: true }):
                node.Numbers = node.Numbers with { Most = Number(value, keyword) };
                break;
            case "exclusiveMaximum" when node.Numbers.Most is null:
                node.Numbers = node.Numbers with { Most = Number(value, keyword), IsBelowMost = true };
                break;
            case "minimum" or "exclusiveMinimum" or "maximum" or "exclusiveMaximum":
                throw new FormatException("a schema has either a limit or an exclusive one, not both");
            case "minLength":
                node.Lengths = node.Lengths with { Least = Number(value, keyword) };
                break;
            case "maxLength":
                node.Lengths = node.Lengths with { Most = Number(value, keyword) };
                break;
            case "minItems":
                node.Counts = node.Counts with { Least = Number(value, keyword) };
                break;
            case "minProperties":
                node.PropertyCounts = node.PropertyCounts with { Least = Number(value, keyword) };
                break;
            case "maxProperties":
                node.PropertyCounts = node.PropertyCounts with { Most = Number(value, keyword) };
                break;
            case "maxItems":
                node.Counts = node.Counts with { Most = Number(value, keyword) };
                break;
            default:
                throw new FormatException($"'{Names.Shown(keyword)}' in the schema is not supported. Supported are {string.Join(", ", Keywords)}");
        }
    }

    private static SchemaValue ReadValue(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => new(JsonTypes.Null, 0, []),
        JsonValueKind.True => new(JsonTypes.Boolean, 1, []),
        JsonValueKind.False => new(JsonTypes.Boolean, 0, []),
        JsonValueKind.Number => new(JsonTypes.Number, Number(value, "a value"), []),
        JsonValueKind.String => new(JsonTypes.String, 0, Encoding.UTF8.GetBytes(Text(value, "a value"))),
        _ => throw new FormatException("'enum' and 'const' in the schema can have no objects and arrays"),
    };

    public static JsonTypes TypeOf(string name) => name switch
    {
        "null" => JsonTypes.Null,
        "boolean" => JsonTypes.Boolean,
        "object" => JsonTypes.Object,
        "array" => JsonTypes.Array,
        "number" => JsonTypes.Number,
        "string" => JsonTypes.String,
        "integer" => JsonTypes.Integer,
        _ => throw new FormatException($"the schema has the type '{Names.Shown(name)}', which there is not"),
    };

    private static JsonElement.ObjectEnumerator Members(JsonElement value, string what) =>
        value.ValueKind == JsonValueKind.Object ? value.EnumerateObject() : throw Wrong(what, "an object");

    private static JsonElement.ArrayEnumerator Items(JsonElement value, string what) =>
        value.ValueKind == JsonValueKind.Array && (value.GetArrayLength() > 0 || what == "required") ? value.EnumerateArray() : throw Wrong(what, "a list that is not empty");

    private static string Text(JsonElement value, string what) => value.ValueKind == JsonValueKind.String ? value.GetString()! : throw Wrong(what, "text");

    private static double Number(JsonElement value, string what) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out var number) && double.IsFinite(number) ? number : throw Wrong(what, "a number");

    private static FormatException Wrong(string what, string expected) => new($"{what} in the schema must be {expected}");
}
