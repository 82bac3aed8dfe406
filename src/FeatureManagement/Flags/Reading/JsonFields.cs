using System.Buffers;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Access to the fields of a flag. Reading treats a field of another type as absent. Changing throws <see cref="InvalidFlagException"/> for it.
/// </summary>
internal static class JsonFields
{
    public static JsonNode? Field(this JsonNode? parent, string name) => (parent as JsonObject)?[name];

    public static string? Text(this JsonNode? parent, string name) => parent.Field(name)?.ToString();

    public static double Number(this JsonNode? parent, string name) =>
        double.TryParse(parent.Text(name), CultureInfo.InvariantCulture, out var number) && double.IsFinite(number) ? number : 0;

    public static IEnumerable<JsonObject> Objects(this JsonNode? parent, string name) =>
        (parent.Field(name) as JsonArray ?? []).OfType<JsonObject>();

    public static string[] Texts(this JsonNode? parent, string name) =>
        [.. (parent.Field(name) as JsonArray ?? []).OfType<JsonValue>().Select(item => item.ToString())];

    /// <summary>The object in a field; a new one if there is none.</summary>
    public static JsonObject Child(this JsonObject parent, string name) =>
        (parent[name] ??= new JsonObject(FlagDocument.Names)) as JsonObject ?? throw new InvalidFlagException($"'{name}' is not an object");

    /// <summary>The array in a field; a new one if there is none.</summary>
    public static JsonArray List(this JsonObject parent, string name) =>
        (parent[name] ??= new JsonArray()) as JsonArray ?? throw new InvalidFlagException($"'{name}' is not an array");

    /// <summary>The first object that has a value in a field; a new one if none has.</summary>
    public static JsonObject Named(this JsonArray list, string field, string value)
    {
        if (list.FirstOrDefault(item => item.Text(field) == value) is not JsonObject found)
        {
            found = new(FlagDocument.Names) { [field] = value };
            list.Add((JsonNode)found);
        }

        return found;
    }

    /// <summary>Removes the field if the value is null.</summary>
    public static void Set(this JsonObject parent, string name, JsonNode? value)
    {
        if (value is null)
        {
            parent.Remove(name);
        }
        else
        {
            parent[name] = value;
        }
    }

    /// <summary>.NET 8 cannot insert into an object.</summary>
    public static void AddFirst(this JsonObject parent, string name, JsonNode value)
    {
        var others = parent.ToList();
        parent.Clear();
        parent.Add(name, value);
        others.ForEach(parent.Add);
    }

    /// <summary>Returns how many items were removed. .NET 8 lacks this method.</summary>
    public static int RemoveAll(this JsonArray list, Func<JsonNode?, bool> isRemoved)
    {
        var before = list.Count;
        for (var i = before - 1; i >= 0; i--)
        {
            if (isRemoved(list[i]))
            {
                list.RemoveAt(i);
            }
        }

        return before - list.Count;
    }

    /// <summary>Without the serializer, which needs reflection.</summary>
    public static byte[] ToUtf8(this JsonNode node, JsonWriterOptions options = default)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes, options))
        {
            node.WriteTo(writer);
        }

        return bytes.WrittenSpan.ToArray();
    }

    public static void AddTexts(this JsonObject parent, string name, IEnumerable<string> texts)
    {
        foreach (var text in texts.Except(parent.Texts(name)))
        {
            parent.List(name).Add((JsonNode)text);
        }
    }

    public static void RemoveTexts(this JsonNode? parent, string name, IEnumerable<string> texts)
    {
        var removed = texts.ToHashSet<string?>();
        (parent.Field(name) as JsonArray)?.RemoveAll(item => removed.Contains(item?.ToString()));
    }
}
