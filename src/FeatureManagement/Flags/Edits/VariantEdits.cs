using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>Changes of variants, and of who gets them.</summary>
internal static class VariantEdits
{
    public static void Set(FlagDocument flag, FlagEdit.Variant edit)
    {
        if (edit.Name.Length == 0)
        {
            throw new ArgumentException("The name of the variant is empty.");
        }

        var variant = flag.Json.List("variants").Named("name", edit.Name);
        if (edit.Value is not null)
        {
            variant["configuration_value"] = ValueOf(edit.Value);
        }

        var allocation = flag.Json.Child("allocation");
        if (edit.IsDefault)
        {
            allocation["default_when_enabled"] = edit.Name;
        }

        if (edit.IsForOff)
        {
            allocation["default_when_disabled"] = edit.Name;
        }

        Allocate(allocation, "user", "users", edit.Name, FlagEdit.CheckedNames(edit.Users ?? []));
        Allocate(allocation, "group", "groups", edit.Name, FlagEdit.CheckedNames(edit.Groups ?? []));
        if (edit.Range is not null)
        {
            SetRanges(allocation, edit.Name, [edit.Range]);
        }
    }

    /// <summary>The ranges keep their place among those of other variants: the first one that has a user wins.</summary>
    public static void SetRanges(JsonObject allocation, string variant, IReadOnlyList<PercentRange> ranges)
    {
        var all = allocation.List("percentile");
        var own = all.OfType<JsonObject>().Where(range => range.Text("variant") == variant).ToList();
        own.Skip(ranges.Count).ToList().ForEach(range => all.Remove(range));
        for (var i = 0; i < ranges.Count; i++)
        {
            if (ranges[i] is not { } range || range.From > range.To)
            {
                throw new ArgumentException($"A range of the variant '{variant}' must have the lower number first.");
            }

            if (i == own.Count)
            {
                own.Add(new(FlagDocument.Names) { ["variant"] = variant });
                all.Add((JsonNode)own[i]);
            }

            (own[i]["from"], own[i]["to"]) = (FlagEdit.CheckedShare(range.From), FlagEdit.CheckedShare(range.To));
        }
    }

    /// <summary>Takes names away from one variant, or with null from all.</summary>
    public static void Deallocate(JsonObject allocation, string kind, string field, string? variant, string[] names)
    {
        foreach (var entry in allocation.Objects(kind).Where(entry => variant is null || entry.Text("variant") == variant))
        {
            entry.RemoveTexts(field, names);
        }

        // An entry with an empty list selects no caller.
        (allocation[kind] as JsonArray)?.RemoveAll(entry => entry.Field(field) is JsonArray { Count: 0 });
    }

    public static void Remove(FlagDocument flag, string name)
    {
        if ((flag.Json["variants"] as JsonArray)?.RemoveAll(variant => variant.Text("name") == name) is null or 0)
        {
            throw new ArgumentException($"The flag has no variant '{name}'.");
        }

        if (flag.Json["allocation"] is not JsonObject allocation)
        {
            return;
        }

        foreach (var (field, value) in allocation.ToList())
        {
            (value as JsonArray)?.RemoveAll(entry => entry.Text("variant") == name);
            if (field.StartsWith("default_when_", StringComparison.OrdinalIgnoreCase) && value?.ToString() == name)
            {
                allocation.Remove(field);
            }
        }
    }

    /// <summary>JSON if the text is that, else a string.</summary>
    public static JsonNode ValueOf(string text)
    {
        if (TryParse(text) is { } value)
        {
            return value;
        }

        return BeginsAsJson(text)
            ? throw new ArgumentException(
                "The value of the variant begins as JSON and is not valid JSON. For a text, put it in double quotes.")
            : text;
    }

    /// <summary>The reverse of <see cref="ValueOf"/>: a string has quotes only if it would be read as JSON without them.</summary>
    public static string TextOf(JsonNode value) =>
        value.GetValueKind() == JsonValueKind.String && value.ToString() is var text && TryParse(text) is null && !BeginsAsJson(text)
            ? text
            : FlagDocument.TextOf(value);

    private static bool BeginsAsJson(string text) => text.StartsWith('{') || text.StartsWith('[');

    private static JsonNode? TryParse(string text)
    {
        try
        {
            return JsonNode.Parse(text);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The first entry that has a name wins, so the name leaves the others.</summary>
    private static void Allocate(JsonObject allocation, string kind, string field, string variant, string[] names)
    {
        if (names.Length > 0)
        {
            Deallocate(allocation, kind, field, variant: null, names);
            allocation.List(kind).Named("variant", variant).AddTexts(field, names);
        }
    }
}
