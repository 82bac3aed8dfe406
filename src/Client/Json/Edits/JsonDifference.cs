using System.Text.Json.Nodes;

namespace Quicksilver.Client;

/// <summary>
/// Compares two values by the JSON that the serializer writes for them. Their own equality is of no use, because
/// classes and collections are compared by reference.
/// </summary>
internal static class JsonDifference
{
    /// <summary>Names the type or the property in which they differ; null if they are equal.</summary>
    public static string? Find(JsonNode? found, JsonNode? wanted, JsonShape shape)
    {
        if (JsonNode.DeepEquals(found, wanted))
        {
            return null;
        }

        (found, wanted) = (Canonical(found, shape), Canonical(wanted, shape));
        if (JsonNode.DeepEquals(found, wanted))
        {
            return null;
        }

        var properties = found is JsonObject && wanted is JsonObject json ? shape.Members?.ActualOf(json).Properties : null;
        var property = properties?.FirstOrDefault(one => !JsonNode.DeepEquals(found![one.JsonName], wanted![one.JsonName]));
        return property is null ? $"the {shape.TypeName}" : $"{shape.TypeName}.{property.MemberName}";
    }

    /// <summary>Sorts sets and names, and drops computed values, which can depend on the time.</summary>
    private static JsonNode? Canonical(JsonNode? json, JsonShape shape)
    {
        if (json is JsonArray list)
        {
            var items = list.Select(item => Canonical(item, shape.Items ?? JsonShape.Unknown));
            return new JsonArray([.. shape.IsSet ? items.OrderBy(item => item?.ToJsonString(), StringComparer.Ordinal) : items]);
        }

        if (json is not JsonObject fields)
        {
            return json?.DeepClone();
        }

        var (canonical, members) = (new JsonObject(), shape.Members?.ActualOf(fields));
        foreach (var (name, value) in fields.OrderBy(field => field.Key, StringComparer.Ordinal))
        {
            // A collection without a setter is compared, because a function can change it in place.
            var property = members?.Find(name);
            if (property is not { IsRead: false, LacksSetter: false } || value is JsonArray or JsonObject)
            {
                canonical[name] = Canonical(value, property?.Shape ?? shape.Values ?? JsonShape.Unknown);
            }
        }

        return canonical;
    }
}
