using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>The file with the first keys of a keyspace, in a test or under Aspire.</summary>
internal static class SeedFile
{
    private static readonly string[] s_fields =
        ["id", "enabled", "description", "display_name", "conditions", "variants", "allocation", "telemetry", "rollout_seed"];

    /// <summary>An appsettings.json, flags only, or a .env file if its name says so. Throws as <see cref="TextFile.Parse"/>.</summary>
    public static List<KeyValuePair<string, string>> Read(string path)
    {
        var parts = Path.GetFileName(path).ToUpperInvariant().Split('.');
        var isEnv = parts[^1] != "JSON" && parts.Contains("ENV");
        return TextFile.Parse(
            path, isStrict: true, text => isEnv ? Pairs(EnvSettings.KeysOf(EnvFile.Parse(text))) : ParseJson(text), keepsBlanks: isEnv);
    }

    /// <summary>A file that has flags, as <see cref="FlagsFile"/> describes it. Throws as <see cref="TextFile.Parse"/>.</summary>
    public static List<KeyValuePair<string, string>> ReadFlags(string path) => Pairs(TextFile.Parse(path, isStrict: true, FlagsFile.Parse));

    private static List<KeyValuePair<string, string>> ParseJson(string text) =>
        Pairs(HasOnlyFlags(text) ? FlagsFile.Parse(text) : AppSettingsFile.Parse(text));

    /// <summary>
    /// Whether a file has nothing but flags by name, spelt exactly as in the schema. A file that has only <c>true</c> and
    /// <c>false</c> gives flags either way.
    /// </summary>
    private static bool HasOnlyFlags(string text)
    {
        using var document = JsonDocument.Parse(text, TextFile.JsonOptions);
        var root = document.RootElement;
        return root.ValueKind == JsonValueKind.Object && root.EnumerateObject().Any(member => IsDefinition(member.Value))
            && root.EnumerateObject().All(member => IsDefinition(member.Value) || IsSwitch(member.Value));
    }

    private static bool IsDefinition(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty("enabled", out _)
        && value.EnumerateObject().All(field => s_fields.Contains(field.Name));

    private static bool IsSwitch(JsonElement value) => value.ValueKind is JsonValueKind.True or JsonValueKind.False
        || (value.ValueKind == JsonValueKind.String && value.GetString()!.ToUpperInvariant() is "ON" or "OFF" or "TRUE" or "FALSE");

    private static List<KeyValuePair<string, string>> Pairs(List<ParsedKey> keys) =>
        keys.ConvertAll(key => KeyValuePair.Create(key.Key, key.Value));
}
