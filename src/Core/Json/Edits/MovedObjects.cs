using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Core;

/// <summary>
/// Finds an object that an edit has moved to another property, key or list. A merge leaves the properties that the type
/// lacks at their old place, so they would be lost, or belong to another object.
/// </summary>
internal static class MovedObjects
{
    /// <summary>Throws <see cref="InvalidOperationException"/> if a moved object has such properties.</summary>
    public static void ThrowIfAnyHasMore(JsonNode? stored, JsonNode? merged, JsonShape shape)
    {
        var gone = ReadExcept(stored, merged, shape).Where(one => one.HasMore && IsRecognisable(one.Typed))
            .Select(one => one.Typed!.ToJsonString()).ToHashSet();
        if (gone.Count > 0 && ReadExcept(merged, stored, shape).Any(one => gone.Contains(one.Typed?.ToJsonString() ?? "")))
        {
            throw new InvalidOperationException(
                "Nothing was changed. The edit moves an object whose stored JSON has properties that its type lacks, and "
                + "those would not move with it. Give that type a property with [JsonExtensionData].");
        }
    }

    /// <summary>Two objects that only exchange their switches or weights have not moved.</summary>
    private static bool IsRecognisable(JsonNode? typed) => typed is JsonObject fields
        && fields.Any(field => JsonText.StringOf(field.Value) is not null || StoredName.Loosen(field.Key) == "ID");

    /// <summary>Reads each inner object of one value that the other value does not have.</summary>
    private static IEnumerable<(JsonNode? Typed, bool HasMore)> ReadExcept(JsonNode? json, JsonNode? other, JsonShape shape)
    {
        var common = ObjectsIn(other, shape).Select(one => one.Json.ToJsonString());
        return ObjectsIn(json, shape).ExceptBy(common, one => one.Json.ToJsonString()).Select(one => Read(one.Json, one.Shape));
    }

    private static (JsonNode? Typed, bool HasMore) Read(JsonNode json, JsonShape shape)
    {
        try
        {
            return JsonMerge.ReadItem(json, shape, atPosition: null);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            // Only its parent can create the object, so it cannot move.
            return default;
        }
    }

    private static IEnumerable<(JsonNode Json, JsonShape Shape)> ObjectsIn(JsonNode? json, JsonShape shape)
    {
        foreach (var (child, inner) in ChildrenOf(json, shape).Where(child => child.Shape is { IsComposite: true }))
        {
            var unpacked = JsonText.Unpack(child, inner!) ?? child;
            if (unpacked is JsonObject && inner!.Members is not null)
            {
                yield return (unpacked, inner);
            }

            foreach (var deeper in ObjectsIn(unpacked, inner!))
            {
                yield return deeper;
            }
        }
    }

    private static IEnumerable<(JsonNode? Json, JsonShape? Shape)> ChildrenOf(JsonNode? json, JsonShape shape) => json switch
    {
        JsonArray items => items.Select(item => (item, shape.Items)),
        JsonObject fields => fields.Select(field =>
            (field.Value, shape.Values ?? shape.Members?.ActualOf(fields).Match(field.Key).Property?.Shape)),
        _ => [],
    };
}
