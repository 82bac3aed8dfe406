using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Api;

namespace Quicksilver.Cli.Commands;

/// <summary>
/// Changes of a flag's JSON, which leave all other fields as they are. They throw <see cref="FormatException"/> if a field has another type than the schema's.
/// </summary>
internal static class FlagEdits
{
    private const string Rollout = "DefaultRolloutPercentage";

    public static void SetPercent(JsonObject flag, double percent) => Audience(flag)[Rollout] = percent;

    /// <summary>Includes or excludes users and groups; with <paramref name="isIncluded"/> null, removes them from both lists.</summary>
    /// <param name="percent">Of the members of each included group.</param>
    public static void Target(JsonObject flag, string[] users, string[] groups, bool? isIncluded, double percent)
    {
        if (isIncluded is null && FindTargeting(flag) is null)
        {
            return;
        }

        // An exclusion alone must not turn the flag off for all others.
        var audience = Audience(flag, percentIfNew: isIncluded == false ? 100 : 0);
        Remove(audience["Users"], users);
        Remove((audience["Exclusion"] as JsonObject)?["Users"], users);
        Remove((audience["Exclusion"] as JsonObject)?["Groups"], groups);
        if (isIncluded == true)
        {
            Add(audience, "Users", users);
            foreach (var group in groups)
            {
                Named(List(audience, "Groups"), "Name", group)["RolloutPercentage"] = percent;
            }

            return;
        }

        (audience["Groups"] as JsonArray)?.RemoveAll(group => groups.Contains(Text(group, "Name")));
        if (isIncluded == false)
        {
            Add(Child(audience, "Exclusion"), "Users", users);
            Add(Child(audience, "Exclusion"), "Groups", groups);
        }
    }

    public static JsonObject? FindTargeting(JsonObject flag) => Filters(flag).FirstOrDefault(filter => FeatureFlag.IsFilter(Text(filter, "name"), "Targeting"));

    public static IEnumerable<JsonObject> Filters(JsonObject flag) => ((flag["conditions"] as JsonObject)?["client_filters"] as JsonArray ?? []).OfType<JsonObject>();

    private static JsonObject Audience(JsonObject flag, double percentIfNew = 0)
    {
        if (FindTargeting(flag) is not { } filter)
        {
            filter = Named(List(Child(flag, "conditions"), "client_filters"), "name", "Microsoft.Targeting");
            Child(Child(filter, "parameters"), "Audience")[Rollout] = percentIfNew;
        }

        return Child(Child(filter, "parameters"), "Audience");
    }

    /// <summary>Adds a variant if it is new. A null argument leaves that part as it is.</summary>
    public static void SetVariant(JsonObject flag, string name, JsonNode? value, (double From, double To)? range, string[] users, string[] groups, bool isDefault)
    {
        var variant = Named(List(flag, "variants"), "name", name);
        if (value is not null)
        {
            variant["configuration_value"] = value;
        }

        var allocation = Child(flag, "allocation");
        if (isDefault)
        {
            allocation["default_when_enabled"] = name;
        }

        Allocate(allocation, "user", "users", name, users);
        Allocate(allocation, "group", "groups", name, groups);
        if (range is var (from, to))
        {
            var ranges = List(allocation, "percentile");
            var own = Named(ranges, "variant", name);
            ranges.RemoveAll(other => other != own && Text(other, "variant") == name);
            (own["from"], own["to"]) = (from, to);
        }
    }

    /// <summary>The first entry that has a name wins, so the name leaves the others.</summary>
    private static void Allocate(JsonObject allocation, string kind, string field, string variant, string[] names)
    {
        if (names.Length == 0)
        {
            return;
        }

        var entries = List(allocation, kind);
        foreach (var entry in entries.OfType<JsonObject>())
        {
            Remove(entry[field], names);
        }

        Add(Named(entries, "variant", variant), field, names);

        // The library fails on an empty list.
        entries.RemoveAll(entry => (entry as JsonObject)?[field] is JsonArray { Count: 0 });
    }

    /// <summary>Also removes its allocations.</summary>
    public static void RemoveVariant(JsonObject flag, string name)
    {
        if ((flag["variants"] as JsonArray)?.RemoveAll(variant => Text(variant, "name") == name) is null or 0)
        {
            throw new ArgumentException($"The flag has no variant '{name}'. See qs flag show.");
        }

        if (flag["allocation"] is not JsonObject allocation)
        {
            return;
        }

        foreach (var (field, value) in allocation.ToList())
        {
            (value as JsonArray)?.RemoveAll(entry => Text(entry, "variant") == name);
            if (field.StartsWith("default_when_", StringComparison.OrdinalIgnoreCase) && value?.ToString() == name)
            {
                allocation.Remove(field);
            }
        }
    }

    /// <summary>Two variants whose ranges overlap, or null.</summary>
    public static (string? First, string? Second)? FindOverlap(JsonObject flag)
    {
        static double Bound(JsonNode? range, string name) => double.TryParse(Text(range, name), CultureInfo.InvariantCulture, out var bound) ? bound : 0;
        var ranges = (flag["allocation"] as JsonObject)?["percentile"] as JsonArray ?? [];
        return ranges.SelectMany((first, i) => ranges.Skip(i + 1)
            .Where(second => Math.Max(Bound(first, "from"), Bound(second, "from")) < Math.Min(Bound(first, "to"), Bound(second, "to")))
            .Select(second => ((string?, string?)?)(Text(first, "variant"), Text(second, "variant")))).FirstOrDefault();
    }

    /// <summary>JSON if the text is that, else a string.</summary>
    public static JsonNode ValueOf(string text)
    {
        try
        {
            return JsonNode.Parse(text) ?? text;
        }
        catch (JsonException) when (!text.StartsWith('{') && !text.StartsWith('['))
        {
            return text;
        }
        catch (JsonException)
        {
            throw new ArgumentException("--value begins as JSON and is not valid JSON. For a string, put it in double quotes.");
        }
    }

    public static string? Text(JsonNode? fields, string name) => (fields as JsonObject)?[name]?.ToString();

    private static JsonObject Child(JsonObject parent, string name) =>
        (parent[name] ??= new JsonObject(FlagJson.Names)) as JsonObject ?? throw new FormatException($"'{name}' is not an object");

    private static JsonArray List(JsonObject parent, string name) => (parent[name] ??= new JsonArray()) as JsonArray ?? throw new FormatException($"'{name}' is not an array");

    /// <summary>The first object that has a value in a field; a new one if none has.</summary>
    private static JsonObject Named(JsonArray list, string field, string value)
    {
        if (list.FirstOrDefault(item => Text(item, field) == value) is not JsonObject found)
        {
            found = new(FlagJson.Names) { [field] = value };
            list.Add((JsonNode)found);
        }

        return found;
    }

    private static void Add(JsonObject parent, string list, string[] names)
    {
        foreach (var name in names.Distinct())
        {
            List(parent, list).Add((JsonNode)name);
        }
    }

    private static void Remove(JsonNode? list, string[] names) => (list as JsonArray)?.RemoveAll(item => names.Contains(item?.ToString()));
}
