using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Core;

/// <summary>Gives new JSON the names that the stored JSON beside it has, because other programs may rely on them.</summary>
internal static class StoredSpelling
{
    /// <summary>Keeps the edit of a long list from taking quadratic time.</summary>
    private const int MaxExamples = 16;

    /// <summary>Returns a copy of the new JSON.</summary>
    /// <param name="stored">Stored JSON of the same shape, such as the other items of a list.</param>
    public static JsonNode? Apply(JsonNode? json, IEnumerable<JsonNode?> stored, JsonShape shape)
    {
        var examples = stored.Take(MaxExamples).ToArray();
        switch (json)
        {
            case JsonArray list when shape.Items is { } items:
                var storedItems = examples.OfType<JsonArray>().SelectMany(example => example);
                return new JsonArray([.. list.Select(item => Apply(item, storedItems, items))]);
            case JsonObject map when shape.Values is { } values:
                var storedValues = examples.OfType<JsonObject>().SelectMany(example => example, (_, field) => field.Value);
                return new JsonObject(map.Select(field => KeyValuePair.Create(field.Key, Apply(field.Value, storedValues, values))));
            case JsonObject fields when shape.Members is { } members:
                return ApplyToObject(fields, examples.OfType<JsonObject>(), members);
            case JsonValue when shape.Cell is EnumCell cell && json.GetValueKind() == JsonValueKind.Number:
                return NameOf(json.ToJsonString(), examples, cell) ?? json.DeepClone();
            default:
                return json?.DeepClone();
        }
    }

    private static JsonObject ApplyToObject(JsonObject json, IEnumerable<JsonObject> examples, ObjectShape declared)
    {
        var members = declared.ActualOf(json);
        var stored = examples.Where(example => declared.ActualOf(example) == members)
            .SelectMany(example => example)
            .GroupBy(field => field.Key, field => field.Value)
            .Select(values => (Name: members.Match(values.Key), Values: values))
            .OrderByDescending(field => field.Name.Fit)
            .ToList();
        var copy = new JsonObject();
        foreach (var (name, value) in json)
        {
            var (spelling, values) = stored.Find(field => field.Name.Property?.JsonName == name);
            copy[spelling?.Text ?? name] = spelling is null ? value?.DeepClone() : Apply(value, values, spelling.Property!.Shape);
        }

        return copy;
    }

    /// <summary>The name of an enum's member, if the stored members are names. Otherwise null.</summary>
    private static JsonValue? NameOf(string number, JsonNode?[] examples, EnumCell cell)
    {
        var names = examples.Select(JsonText.StringOf).OfType<string>().Where(cell.IsName).ToList();
        return names is [] ? null : JsonValue.Create(names.Find(name => cell.ToJson(name) == number) ?? cell.NameOf(number));
    }
}
