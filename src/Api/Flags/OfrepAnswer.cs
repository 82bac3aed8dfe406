using System.Text.Json;
using Quicksilver.Flags;

namespace Quicksilver.Api;

/// <summary>A result in the form of OFREP.</summary>
internal static class OfrepAnswer
{
    /// <summary>Writes the fields of OFREP's result.</summary>
    /// <param name="mayRead">Whether the caller may read the definition.</param>
    public static void Write(this FlagResult result, Utf8JsonWriter json, bool mayRead)
    {
        json.WriteString("key", result.Name);
        if (result.Problem is not null)
        {
            json.WriteString("errorCode", "PARSE_ERROR");
            json.WriteString("errorDetails", mayRead ? $"The flag is invalid: {result.Problem}." : "The flag is invalid. With the right to read it, qs flag eval shows why.");
            return;
        }

        json.WriteString("reason", result.Reason);
        if (!result.HasVariants)
        {
            json.WriteBoolean("value", result.IsEnabled);
            return;
        }

        if (result.Value is not null)
        {
            json.WritePropertyName("value");
            json.WriteRawValue(result.Value, skipInputValidation: true);
        }

        if (result.Variant is not null)
        {
            json.WriteString("variant", result.Variant);
        }

        json.WriteStartObject("metadata");
        json.WriteBoolean("enabled", result.IsEnabled);
        json.WriteEndObject();
    }
}
