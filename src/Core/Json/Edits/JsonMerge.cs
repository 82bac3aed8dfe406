using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.Core;

/// <summary>Applies the difference between two JSON forms of a typed value to the stored JSON, which may have more than the type.</summary>
internal static class JsonMerge
{
    private static readonly StringComparer s_names = StringComparer.OrdinalIgnoreCase;

    /// <summary>Throws <see cref="InvalidOperationException"/> if stored properties could be kept only by a guess.</summary>
    public static JsonNode? Merge(JsonNode? stored, JsonNode? before, JsonNode? after, JsonShape shape)
    {
        if (after is not null && JsonText.Unpack(stored, shape) is { } unpacked)
        {
            // A cell that holds JSON as text stays text, because other types may read it as a string.
            var merged = Merge(unpacked, before, after, shape);
            return stored!.Parent is null ? merged : JsonValue.Create(Encoding.UTF8.GetString(JsonText.Of(merged)));
        }

        return (stored, before, after) switch
        {
            (JsonObject all, JsonObject old, JsonObject wanted) when JsonNode.DeepEquals(old["$type"], wanted["$type"]) =>
                MergeObject(all, old, wanted, shape),

            // Only objects can have more than the type.
            (JsonArray all, JsonArray old, JsonArray wanted) when old.Any(item => item is JsonObject or JsonArray) =>
                MergeArray(all, old, wanted, shape),
            _ => StoredSpelling.Apply(after, [stored], shape),
        };
    }

    /// <summary>Adds some properties of the edited form to the result of a merge, in each object that lacks them.</summary>
    public static void AddMissing(JsonNode? merged, JsonNode? after, JsonShape shape, List<PropertyShape> properties)
    {
        if (merged is JsonArray items && after is JsonArray edited && shape.Items is not null)
        {
            items.Zip(edited).ToList().ForEach(pair => AddMissing(pair.First, pair.Second, shape.Items, properties));
        }
        else if (merged is JsonObject map && after is JsonObject wanted)
        {
            var members = shape.Members?.ActualOf(map);
            var chosen = members?.Choose(map.Select(field => members.Match(field.Key)));
            foreach (var (name, value) in wanted)
            {
                if (members?.Find(name) is not { IsRead: true } property)
                {
                    AddMissing(map[name], value, shape.Values ?? JsonShape.Unknown, properties);
                }
                else if (chosen![property.Offset] is { } storedName)
                {
                    AddMissing(map[storedName.Text], value, property.Shape, properties);
                }
                else if (properties.Contains(property))
                {
                    map[name] = value?.DeepClone();
                }
            }
        }
    }

    private static JsonObject MergeObject(JsonObject stored, JsonObject before, JsonObject after, JsonShape shape)
    {
        var merged = stored.DeepClone().AsObject();
        var spellings = stored.ToLookup(field => field.Key, field => field.Key, s_names);
        var members = shape.Members?.ActualOf(stored);
        var chosen = members?.Choose(stored.Select(field => members.Match(field.Key)));
        foreach (var (name, _) in before.Where(field => !after.ContainsKey(field.Key)))
        {
            merged.Remove(StoredName(name));
        }

        foreach (var (name, value) in after)
        {
            var storedName = StoredName(name);
            if (before.TryGetPropertyValue(name, out var old) && JsonNode.DeepEquals(old, value))
            {
                continue;
            }

            var json = shape.Values is { } values && !stored.ContainsKey(storedName)
                ? StoredSpelling.Apply(value, stored.Select(field => field.Value), values)
                : Merge(stored[storedName], old, value, members?.Find(name)?.Shape ?? shape.Values ?? JsonShape.Unknown);
            if (name == after.GetAt(0).Key && !before.ContainsKey(name) && !stored.ContainsKey(storedName))
            {
                // It may name a derived type, which must come first.
                merged.Insert(0, name, json);
            }
            else
            {
                merged[storedName] = json;
            }
        }

        return merged;

        string StoredName(string name)
        {
            if (name == shape.Members?.Discriminator)
            {
                return shape.Members!.DiscriminatorIn(stored) ?? name;
            }

            if (members?.Find(name) is { IsRead: true } property)
            {
                return chosen![property.Offset]?.Text ?? name;
            }

            // A converter, also that of a dictionary's keys, may have read the name in another case. The old form then
            // lacks the stored name. Of several spellings, a reader takes the last.
            return spellings[name].LastOrDefault(other => other == name || !before.ContainsKey(other)) ?? name;
        }
    }

    private static JsonArray MergeArray(JsonArray stored, JsonArray before, JsonArray after, JsonShape list)
    {
        // A set or a constructor can reorder the items, which shows if each stored item is read by itself. Otherwise the
        // old form is better, because it has what the items got from their parent.
        var shape = list.Items ?? JsonShape.Unknown;
        var items = stored.Select((item, i) => ReadItem(item, shape, before[Math.Min(i, before.Count - 1)])).ToArray();
        var known = before.Select(item => item?.ToJsonString()).ToHashSet();
        var isInOrder = !list.IsSet && stored.Count == before.Count && items.Zip(before).All(pair =>
            JsonNode.DeepEquals(pair.First.Typed, pair.Second) || !known.Contains(pair.First.Typed?.ToJsonString()));
        var typed = isInOrder ? before : new JsonArray([.. items.Select(item => item.Typed)]);
        var isPaired = isInOrder || shape.Contract is not null;
        var origins = isPaired ? ListOrigins.Of(typed, after) : new int?[after.Count];
        var kept = origins.OfType<int>().ToLookup(i => typed[i]?.ToJsonString());
        foreach (var gone in Enumerable.Range(0, stored.Count).Except(origins.OfType<int>()))
        {
            // Of two items that the type cannot tell apart, the function may have removed either.
            var twins = kept[typed[gone]?.ToJsonString()].Where(i => !JsonNode.DeepEquals(stored[i], stored[gone])).ToList();
            var isUnclear = origins.Contains(null) || stored.Count != before.Count || twins.Count > 0;
            if (isUnclear && twins.Append(gone).Any(i => items[i].HasMore))
            {
                throw new InvalidOperationException(
                    "Nothing was changed. The stored items of a list have properties that the type lacks, and the edit does not show which "
                    + "new item stands for which old one. Give the type of the items a property with [JsonExtensionData].");
            }
        }

        return new([.. after.Zip(origins, (item, origin) => origin switch
        {
            null => StoredSpelling.Apply(item, stored, shape),
            { } i when JsonNode.DeepEquals(typed[i], item) => stored[i]?.DeepClone(),
            { } i => Merge(stored[i], typed[i], item, shape),
        })]);
    }

    /// <summary>Returns what the serializer writes for a stored item, and whether the item has more than that.</summary>
    /// <param name="atPosition">Stands for an item of a list that a converter of the application has read.</param>
    public static (JsonNode? Typed, bool HasMore) ReadItem(JsonNode? stored, JsonShape shape, JsonNode? atPosition)
    {
        if (shape.Contract is not { } contract)
        {
            return (atPosition?.DeepClone(), HasMore(stored, atPosition));
        }

        using var normalizer = new JsonNormalizer(JsonText.Of(stored), contract.Options, census: null);
        var json = normalizer.Run(shape);
        var depth = new JsonDocumentOptions { MaxDepth = contract.Options.MaxDepth };
        var typed = JsonNode.Parse(JsonSerializer.Serialize(JsonSerializer.Deserialize(json, contract), contract), null, depth);
        return (typed, HasMore(JsonNode.Parse(json, null, depth), typed));
    }

    /// <summary>True if the stored JSON has a property that its typed form lacks.</summary>
    private static bool HasMore(JsonNode? stored, JsonNode? typed) => (stored, typed) switch
    {
        (JsonObject all, JsonObject known) when known.ToLookup(field => field.Key, field => field.Value, s_names) is var values =>
            all.Any(field => values[field.Key].All(value => HasMore(field.Value, value))),
        (JsonArray all, JsonArray known) => all.Count > known.Count || all.Zip(known).Any(pair => HasMore(pair.First, pair.Second)),
        _ => false,
    };
}
