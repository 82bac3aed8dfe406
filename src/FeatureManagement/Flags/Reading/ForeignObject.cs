using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>Recognizes a JSON object that is not a flag. The library would read any object as a flag that is off.</summary>
internal static class ForeignObject
{
    public const string OldFilters = "EnabledFor";
    public const string Conversion = "Convert its file with 'qs import --format flags'";

    /// <summary>The schema lets a flag that is off omit <c>enabled</c>.</summary>
    private static readonly string[] OtherFields =
        ["$schema", "id", "description", "display_name", "conditions", "variants", "allocation", "telemetry", FlagDocument.SeedField];

    /// <summary>Null for a flag. An object with <c>enabled</c> is always one, so that switching it off takes effect.</summary>
    public static InvalidFlagException? FindFault(string name, FlagDocument document)
    {
        var json = document.Json;
        if (json.ContainsKey("enabled") || (json.Count > 0 && json.All(field => IsOfFlag(field.Key))))
        {
            return null;
        }

        if (json.ContainsKey(OldFilters))
        {
            return new($"it has '{OldFilters}' of Microsoft's older schema, and no field 'enabled'. {Conversion}");
        }

        // Teams add fields of their own to flags, such as an owner.
        var isNamed = json.Text("id") is { Length: > 0 } id && name.EndsWith(id, StringComparison.OrdinalIgnoreCase);
        if (isNamed || json.Field("conditions") is JsonObject || json.Field("variants") is JsonArray)
        {
            return null;
        }

        return json.ContainsKey("FeatureManagement") || json.ContainsKey("feature_management")
            ? new("it is a whole file of flags, and a key holds one flag. Import the file with 'qs import --format flags'")
            : new("it is an object without the field 'enabled'. Add the field, or move the key away from the flags");
    }

    /// <summary>A misspelt <c>enabled</c> has a warning of its own.</summary>
    private static bool IsOfFlag(string field) =>
        OtherFields.Contains(field, FlagNames.Comparer) || FlagNames.IsWithin(field, "enabled", typos: 2);
}
