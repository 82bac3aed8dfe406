using System.Text.Json.Nodes;

namespace Quicksilver.Core;

/// <summary>
/// Compares the values of one edit by the JSON that the serializer writes for them. Their own equality is of no use,
/// because classes and collections are compared by reference.
/// </summary>
internal sealed class JsonDifference(JsonShape root)
{
    private readonly HashSet<PropertyShape> _ignored = [];

    /// <summary>True if a place has no properties of its own, also not in its items.</summary>
    public static bool IsLeaf(JsonShape shape) =>
        shape.Members is null && (shape.Items ?? shape.Values) is null or { IsComposite: false };

    public bool AreEqual(JsonNode? one, JsonNode? other) =>
        JsonNode.DeepEquals(Canonical(one, root, []), Canonical(other, root, []));

    /// <summary>The properties that have a value in one JSON and nowhere in the other, inner ones first.</summary>
    public List<PropertyShape> FindNew(JsonNode? json, JsonNode? other) =>
        [.. ValuesOf(json).Except(ValuesOf(other)).Select(value => value.Property).Distinct()];

    public void Ignore(IEnumerable<PropertyShape> properties) => _ignored.UnionWith(properties);

    private List<(PropertyShape Property, string? Json)> ValuesOf(JsonNode? json)
    {
        List<(PropertyShape, string?)> values = [];
        Canonical(json, root, values);
        return values;
    }

    /// <summary>Sorts sets and names, and drops the ignored properties. It adds the others to a list.</summary>
    private JsonNode? Canonical(JsonNode? json, JsonShape shape, List<(PropertyShape, string?)> values)
    {
        if (json is JsonArray list)
        {
            var items = list.Select(item => Canonical(item, shape.Items ?? JsonShape.Unknown, values));
            return new JsonArray([.. shape.IsSet ? items.OrderBy(item => item?.ToJsonString(), StringComparer.Ordinal) : items]);
        }

        if (json is not JsonObject fields)
        {
            return json?.DeepClone();
        }

        var (canonical, members) = (new JsonObject(), shape.Members?.ActualOf(fields));
        foreach (var (name, value) in fields.OrderBy(field => field.Key, StringComparer.Ordinal))
        {
            if (members?.Find(name) is not { } property)
            {
                canonical[name] = Canonical(value, shape.Values ?? JsonShape.Unknown, values);
            }
            else if (!_ignored.Contains(property))
            {
                canonical[name] = Canonical(value, property.Shape, values);
                values.Add((property, canonical[name]?.ToJsonString()));
            }
        }

        return canonical;
    }
}
