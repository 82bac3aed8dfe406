using System.Text.Json.Nodes;

namespace Quicksilver.Core;

/// <summary>Finds out which item of a list each item of its edited form has come from. It does not guess by positions.</summary>
internal static class ListOrigins
{
    /// <summary>For each new item, the offset of its old one; null if it has none, or if that is not clear.</summary>
    public static int?[] Of(JsonArray before, JsonArray after)
    {
        var offsets = Enumerable.Range(0, before.Count);
        var equal = offsets.GroupBy(i => TextOf(before[i])).ToDictionary(same => same.Key, same => new Queue<int>(same));
        var unchanged = after.Select(item => equal.GetValueOrDefault(TextOf(item))?.TryDequeue(out var i) == true ? i : (int?)null).ToArray();

        // A changed item is recognised by the values that only one old item has, if they all point to the same item.
        var taken = unchanged.ToHashSet();
        var owners = offsets.SelectMany(i => ValuesOf(before[i]), (i, value) => (i, value)).ToLookup(one => one.value, one => one.i);

        // An item with another identity is a new one, even if it has such a value of a removed item.
        var identity = IdentityOf(before, owners);
        int? Recognise(JsonNode? item)
        {
            var candidates = ValuesOf(item).Select(value => owners[value]).Where(all => all.Count() == 1).Select(all => all.First());
            return candidates.Where(i => !taken.Contains(i)).Distinct().ToArray() is [var only]
                && (identity is null || JsonNode.DeepEquals(before[only]![identity], item![identity])) ? only : null;
        }

        var origins = after.Zip(unchanged, (item, origin) => origin ?? Recognise(item)).ToArray();
        var claims = origins.ToLookup(origin => origin);
        return Array.ConvertAll(origins, origin => claims[origin].Count() == 1 ? origin : null);
    }

    /// <summary>Of the properties that tell all old items apart: an ID or name, else the first text or foreign ID, else the first one.</summary>
    private static string? IdentityOf(JsonArray before, ILookup<(string Name, string Value), int> owners)
    {
        var distinct = owners.Select(owner => owner.Key).GroupBy(value => value.Name).Where(values => values.Count() == before.Count);
        return distinct.MinBy(values => StoredName.Loosen(values.Key) switch
        {
            "ID" or "KEY" => 0,
            "NAME" or "NUMBER" or "CODE" or "SKU" => 1,
            _ when values.Key.EndsWith("Id", StringComparison.Ordinal) || values.Key.EndsWith("_id", StringComparison.Ordinal) => 2,
            _ when values.First().Value.StartsWith('"') => 2,
            _ => 3,
        })?.Key;
    }

    /// <summary>Booleans and nulls are too common to identify an item.</summary>
    private static IEnumerable<(string Name, string Value)> ValuesOf(JsonNode? item) => (item as JsonObject ?? [])
        .Select(field => (field.Key, Text: TextOf(field.Value)))
        .Where(field => field.Text is not ("true" or "false" or "null"));

    private static string TextOf(JsonNode? json) => json?.ToJsonString() ?? "null";
}
