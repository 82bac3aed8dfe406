using System.Text.Json;

namespace Quicksilver.Model;

/// <summary>Turns a JSON file of feature flags into keys. A flag is one key with its whole definition, whereas settings are split into a key each.</summary>
internal static class FlagSeedFile
{
    private static readonly string[] s_fields =
        ["id", "enabled", "description", "display_name", "conditions", "variants", "allocation", "telemetry", "rollout_seed"];

    /// <summary>
    /// An appsettings.json with <c>feature_management</c>, whose other sections are left out, or an object of flags by name. Throws
    /// <see cref="JsonException"/> or <see cref="FormatException"/>; no message has a value.
    /// </summary>
    public static List<KeyValuePair<string, string>> Parse(string text)
    {
        using var document = JsonDocument.Parse(text, TextFile.JsonOptions);
        var root = document.RootElement;
        if (root.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("it is not a JSON object.");
        }

        if (Member(root, "FeatureManagement") is not null)
        {
            throw new FormatException("its section FeatureManagement has the older schema. Write these flags in feature_management:feature_flags.");
        }

        List<KeyValuePair<string, string>> flags = Member(root, "feature_management") is { } section
            ? [.. Listed(section)]
            : [.. root.EnumerateObject().Select(Named)];
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        return flags.Find(flag => !names.Add(flag.Key)).Key is { } twice
            ? throw new FormatException($"it has the flag '{twice}' twice. Names of flags ignore case.")
            : flags;
    }

    /// <summary>
    /// Whether a file has nothing but flags by name, spelt exactly as in the schema. A file that has only <c>true</c> and <c>false</c> gives the same
    /// keys either way.
    /// </summary>
    public static bool HasOnlyFlags(string text)
    {
        using var document = JsonDocument.Parse(text, TextFile.JsonOptions);
        return document.RootElement.ValueKind == JsonValueKind.Object && document.RootElement.EnumerateObject().Any(member => IsDefinition(member.Value))
            && document.RootElement.EnumerateObject().All(member => IsDefinition(member.Value) || IsSwitch(member.Value));
    }

    private static IEnumerable<KeyValuePair<string, string>> Listed(JsonElement section)
    {
        if (Member(section, "feature_flags") is not { ValueKind: JsonValueKind.Array } list)
        {
            throw new FormatException("its section feature_management has no array feature_flags.");
        }

        return list.EnumerateArray().Select((flag, i) => Member(flag, "id") is { ValueKind: JsonValueKind.String } id && !id.ValueEquals("")
            ? KeyValuePair.Create(id.GetString()!, AppSettingsFile.Compact(flag))
            : throw new FormatException($"flag {i + 1} of feature_flags has no id."));
    }

    private static KeyValuePair<string, string> Named(JsonProperty flag)
    {
        if (!IsSwitch(flag.Value) && Member(flag.Value, "enabled") is null)
        {
            throw new FormatException($"'{flag.Name}' is not a flag. Write on, off, true, false, or an object with the field enabled.");
        }

        return new(flag.Name, flag.Value.ValueKind == JsonValueKind.String ? flag.Value.GetString()! : AppSettingsFile.Compact(flag.Value));
    }

    private static bool IsDefinition(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty("enabled", out _) && value.EnumerateObject().All(field => s_fields.Contains(field.Name));

    private static bool IsSwitch(JsonElement value) => value.ValueKind is JsonValueKind.True or JsonValueKind.False
        || (value.ValueKind == JsonValueKind.String && value.GetString()!.ToUpperInvariant() is "ON" or "OFF" or "TRUE" or "FALSE");

    /// <summary>Ignores case, as configuration does.</summary>
    private static JsonElement? Member(JsonElement parent, string name) => parent.ValueKind != JsonValueKind.Object ? null : parent.EnumerateObject()
        .Where(member => member.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Select(member => (JsonElement?)member.Value).FirstOrDefault();
}
