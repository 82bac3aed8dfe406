using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Client;

/// <summary>Applies the difference between two JSON forms of a typed value to the stored JSON, which may have more than the type.</summary>
internal static class JsonMerge
{
    /// <summary>Returns the new stored JSON, or null if the two forms are equal.</summary>
    public static byte[]? Apply(ReadOnlySpan<byte> stored, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, JsonSerializerOptions options)
    {
        if (before.SequenceEqual(after))
        {
            return null;
        }

        var reading = new JsonDocumentOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = options.MaxDepth };
        var names = options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        JsonNode? Parse(ReadOnlySpan<byte> json) => JsonNode.Parse(json, documentOptions: reading);
        if (Merge(Parse(stored), Parse(before), Parse(after), names) is not { } merged)
        {
            return "null"u8.ToArray();
        }

        // JSON that a person has written stays readable.
        var writing = new JsonWriterOptions
        {
            Encoder = options.Encoder ?? JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            Indented = stored.TrimEnd("\r\n"u8).Contains((byte)'\n'),
            NewLine = "\n",
        };
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, writing))
        {
            merged.WriteTo(writer);
        }

        return bytes.WrittenSpan.ToArray();
    }

    private static JsonNode? Merge(JsonNode? stored, JsonNode? before, JsonNode? after, StringComparer names) => (stored, before, after) switch
    {
        (JsonObject all, JsonObject old, JsonObject wanted) when JsonNode.DeepEquals(old["$type"], wanted["$type"]) =>
            MergeObject(all, old, wanted, names),
        (JsonArray all, JsonArray old, JsonArray wanted) when all.Count == old.Count => MergeArray(all, old, wanted, names),
        _ => after?.DeepClone(),
    };

    private static JsonObject MergeObject(JsonObject stored, JsonObject before, JsonObject after, StringComparer names)
    {
        var merged = stored.DeepClone().AsObject();
        var spellings = stored.ToLookup(field => field.Key, field => field.Key, names);
        foreach (var (name, _) in before.Where(field => !after.ContainsKey(field.Key)))
        {
            merged.Remove(StoredName(name));
        }

        foreach (var (name, value) in after)
        {
            if (name == after.GetAt(0).Key && !before.ContainsKey(name) && !stored.ContainsKey(StoredName(name)))
            {
                // It may name a derived type, which must come first.
                merged.Insert(0, name, value?.DeepClone());
            }
            else if (!before.TryGetPropertyValue(name, out var old) || !JsonNode.DeepEquals(old, value))
            {
                merged[StoredName(name)] = Merge(stored[StoredName(name)], old, value, names);
            }
        }

        return merged;

        // A stored property may have another case. The keys of a dictionary are read as they are, so they are all in the old form.
        // Of several spellings, a reader takes the last.
        string StoredName(string name) => spellings[name].LastOrDefault(other => other == name || !before.ContainsKey(other)) ?? name;
    }

    private static JsonArray MergeArray(JsonArray stored, JsonArray before, JsonArray after, StringComparer names)
    {
        // Only objects can have more than the type. Other items may be those of a set, whose order is not the stored one.
        if (!before.Any(item => item is JsonObject or JsonArray))
        {
            return after.DeepClone().AsArray();
        }

        var origins = ListOrigins.Of(before, after);
        var gone = Enumerable.Range(0, before.Count).Except(origins.OfType<int>());
        if (origins.Contains(null) && gone.Any(i => HasMore(stored[i], before[i], names)))
        {
            throw new InvalidOperationException(
                "Nothing was changed. The stored items of a list have properties that the type lacks, and the edit does not show which "
                + "new item stands for which old one. Give the type of the items a property with [JsonExtensionData].");
        }

        return new([.. after.Zip(origins, (item, origin) => origin is { } i ? Merge(stored[i], before[i], item, names) : item?.DeepClone())]);
    }

    /// <summary>True if the stored JSON has a property that its typed form lacks.</summary>
    private static bool HasMore(JsonNode? stored, JsonNode? typed, StringComparer names) => (stored, typed) switch
    {
        (JsonObject all, JsonObject known) when known.ToLookup(field => field.Key, field => field.Value, names) is var values =>
            all.Any(field => values[field.Key].All(value => HasMore(field.Value, value, names))),
        (JsonArray all, JsonArray known) => all.Zip(known).Any(pair => HasMore(pair.First, pair.Second, names)),
        _ => false,
    };
}
