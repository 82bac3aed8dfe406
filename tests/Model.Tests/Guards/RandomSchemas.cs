using System.Text.Json.Nodes;
using Quicksilver.Core;

namespace Quicksilver.Model.Tests;

/// <summary>Schemas, patterns and values from a seed. They share few names and numbers, so that about half of the values match.</summary>
/// <param name="draft">7 or 2020; 0 for mostly the keywords of feature level 3.</param>
internal sealed class RandomSchemas(int seed, int draft)
{
    private static readonly string[] Names = ["a", "b", "ab", "c1"];
    private static readonly string[] Types = ["null", "boolean", "object", "array", "number", "integer", "string"];
    private static readonly string[] Numbers = ["0", "1", "2", "3", "-1", "1.5", "0.3", "6"];

    private static readonly string[] Basic =
    [
        "type", "type", "enum", "allOf", "anyOf", "oneOf", "not", "if", "$ref", "properties", "properties", "patternProperties", "additionalProperties", "required",
        "minProperties", "maxProperties", "items", "minItems", "maxItems", "pattern", "minLength", "maxLength", "minimum", "exclusiveMaximum",
    ];

    private static readonly string[] Common = ["const", "uniqueItems", "propertyNames", "contains", "multipleOf", "maximum", "exclusiveMinimum", "x-note"];

    private readonly Random _random = new(seed);

    private readonly string[] _keywords = draft switch
    {
        7 => [.. Basic, .. Common, "dependencies", "additionalItems"],
        2020 => [.. Basic, .. Common, "dependentRequired", "dependentSchemas", "prefixItems", "minContains", "unevaluatedProperties", "unevaluatedProperties", "unevaluatedItems"],
        _ => [.. Basic, "uniqueItems"],
    };

    private string Definitions => draft == 7 ? "definitions" : "$defs";

    private T Pick<T>(params T[] all) => all[_random.Next(all.Length)];

    private JsonArray List(int least, Func<JsonNode?> item) => new([.. Enumerable.Range(0, _random.Next(least, 4)).Select(_ => item())]);

    private JsonObject Map(Func<JsonNode?> value) => new(SomeNames().Select(name => KeyValuePair.Create(name, value())));

    private string[] SomeNames() => [.. Enumerable.Range(0, _random.Next(4)).Select(_ => Pick(Names)).Distinct()];

    private JsonArray NameList() => new([.. SomeNames().Select(name => (JsonNode)name)]);

    public string Schema()
    {
        var root = new JsonObject
        {
            ["$schema"] = draft == 7 ? "http://json-schema.org/draft-07/schema#" : "https://json-schema.org/draft/2020-12/schema",
            [Definitions] = new JsonObject { ["d"] = Schema(1, mayRefer: false) },
        };
        return Fill(root, 3, mayRefer: true).ToJsonString();
    }

    private JsonNode Schema(int depth, bool mayRefer) => depth < 0 || _random.Next(8) == 0 ? _random.Next(3) > 0 : Fill([], depth, mayRefer);

    private JsonObject Fill(JsonObject schema, int depth, bool mayRefer)
    {
        JsonNode Inner() => Schema(depth - 1, mayRefer);
        for (var left = _random.Next(1, 2 + depth); left > 0; left--)
        {
            var keyword = Pick(_keywords);
            if (keyword == "$ref" && !mayRefer)
            {
                continue;
            }

            schema[keyword] = keyword switch
            {
                "type" => _random.Next(2) == 0 ? Pick(Types) : new JsonArray([.. Enumerable.Range(0, 4).Select(_ => Pick(Types)).Distinct().Select(type => (JsonNode)type)]),
                "enum" => List(1, () => Value(draft == 0 ? 0 : 1)),
                "const" or "x-note" => Value(1),
                "allOf" or "anyOf" or "oneOf" or "prefixItems" => List(1, Inner),
                "$ref" => $"#/{Definitions}/d",
                "properties" or "dependentSchemas" => Map(Inner),
                "patternProperties" => new JsonObject { [Pick("^a", "b$", "[0-9]")] = Inner() },
                "required" => NameList(),
                "dependentRequired" => Map(NameList),
                "dependencies" => Map(() => _random.Next(2) == 0 ? NameList() : Inner()),
                "pattern" => Pattern(1),
                "uniqueItems" => _random.Next(5) > 0,
                "multipleOf" => JsonNode.Parse(Pick("2", "0.5", "0.1", "3")),
                "minimum" or "maximum" or "exclusiveMinimum" or "exclusiveMaximum" => JsonNode.Parse(Pick(Numbers)),
                ['m', ..] => _random.Next(3),
                _ => Inner(),
            };
            foreach (var other in keyword switch { "if" => ["then", "else"], "minContains" => ["contains", "maxContains"], "additionalItems" => ["items"], _ => Array.Empty<string>() })
            {
                schema[other] = other == "items" ? List(1, Inner) : other == "maxContains" ? _random.Next(1, 3) : Inner();
            }
        }

        // JsonSchema.Net checks the keywords beside a reference in draft 7 too, against the standard.
        if (draft == 7 && schema.Remove("$ref"))
        {
            schema["allOf"] = new JsonArray(new JsonObject { ["$ref"] = "#/definitions/d" });
        }

        return schema;
    }

    public string Pattern(int depth) => string.Concat(Enumerable.Range(0, _random.Next(1, 4)).Select(_ => _random.Next(depth > 0 ? 10 : 6) switch
    {
        0 => draft == 0 ? Pick("^", "$") : Pick("^", "$", "\\b", "\\B"),
        < 6 => Pick("a", "b", ".", "[ab]", "[^a]", "\\d", "\\W") + Pick("", "", "", "*", "+", "?", "{2}", "{1,2}"),
        < 8 => $"({string.Join('|', Enumerable.Range(0, _random.Next(1, 4)).Select(_ => Pattern(depth - 1)))}){Pick("", "*", "?", "{2}")}",
        _ => $"({(draft == 0 ? Pick("?:", "?:", "?:", "?=") : Pick("?=", "?!", "?<=", "?<!", "?<n>"))}{Pattern(depth - 1)})",
    }));

    public string Text() => string.Concat(Enumerable.Range(0, _random.Next(6)).Select(_ => Pick('a', 'a', 'b', '1', '-')));

    public string Value() => Value(3)?.ToJsonString() ?? "null";

    private JsonNode? Value(int depth) => _random.Next(depth > 0 ? 10 : 5) switch
    {
        0 => JsonNode.Parse(Pick("null", "true", "false")),
        1 or 2 => JsonNode.Parse(Pick(Numbers)),
        3 or 4 => Text(),
        5 or 6 => List(0, () => Value(depth - 1)),
        _ => Map(() => Value(depth - 1)),
    };
}
