using System.Text.Json;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Api;

/// <summary>A result in the form of OFREP, such that each of OpenFeature's providers reads it as it is meant.</summary>
internal static class OfrepAnswer
{
    private const string Disabled = "DISABLED";

    /// <summary>Writes the fields of OFREP's result.</summary>
    /// <param name="mayRead">Whether the caller may read the definition.</param>
    public static void Write(this FlagResult result, Utf8JsonWriter json, bool mayRead)
    {
        json.WriteString("key", result.Name);
        if (result.Problem is not null)
        {
            json.WriteString("errorCode", "PARSE_ERROR");
            json.WriteString("errorDetails", mayRead
                ? $"The flag is invalid: {result.Problem}."
                : "The flag is invalid. With the right to read it, qs flag eval shows why.");
            return;
        }

        json.WriteString("reason", ReasonOf(result));
        if (result.Value is not null)
        {
            json.WritePropertyName("value");
            json.WriteRawValue(result.Value, skipInputValidation: true);
        }
        else if (result.IsBoolean)
        {
            // Also without an assigned variant: the code's default may be true, and off must be off.
            json.WriteBoolean("value", result.IsEnabled);
        }

        // Python's provider fails without this field.
        var state = result.IsEnabled ? "on" : "off";
        json.WriteString("variant", result.HasVariants ? result.Variant ?? "" : state);
        WriteMetadata(json, result);
    }

    /// <summary>
    /// Go's provider returns the code's default exactly for <see cref="Disabled"/>: with that reason it discards a value, and with
    /// another one it turns a missing value into an error, or into nil.
    /// </summary>
    private static string? ReasonOf(FlagResult result) => result switch
    {
        { IsBoolean: false, Value: null } => Disabled,
        { Reason: Disabled } => "STATIC",
        { NeedsUser: true } or { NeedsAttribute: not null } => "UNKNOWN",
        _ => result.Reason,
    };

    private static void WriteMetadata(Utf8JsonWriter json, FlagResult result)
    {
        if (result is { HasVariants: false, NeedsUser: false, NeedsAttribute: null, UnusedAttributes: null })
        {
            return;
        }

        json.WriteStartObject("metadata");
        if (result.HasVariants)
        {
            json.WriteBoolean("enabled", result.IsEnabled);
        }

        if (result.NeedsUser)
        {
            json.WriteBoolean("needsTargetingKey", true);
        }

        if (result.NeedsAttribute is { } needed)
        {
            json.WriteString("needsAttribute", needed);
        }

        if (result.UnusedAttributes is { } unused)
        {
            json.WriteString("unusedAttributes", string.Join("; ", unused.Select(one => $"{one.Key} {one.Value}")));
        }

        json.WriteEndObject();
    }
}
