using System.Text.Json;

namespace Quicksilver.Api;

/// <summary>What a flag is for one user.</summary>
internal sealed record FlagResult(string Name)
{
    public bool IsEnabled { get; init; }

    /// <summary>As OpenFeature names it.</summary>
    public string? Reason { get; init; }

    public bool HasVariants { get; init; }

    /// <summary>Null if none is assigned.</summary>
    public string? Variant { get; init; }

    /// <summary>Of the variant, as JSON; null if it has none.</summary>
    public byte[]? Value { get; init; }

    /// <summary>Why the evaluation failed, or null. It can quote the definition.</summary>
    public string? Problem { get; init; }

    /// <summary>Writes the fields of OFREP's result.</summary>
    /// <param name="mayRead">Whether the caller may read the definition.</param>
    public void Write(Utf8JsonWriter json, bool mayRead)
    {
        json.WriteString("key", Name);
        if (Problem is not null)
        {
            json.WriteString("errorCode", "PARSE_ERROR");
            json.WriteString("errorDetails", mayRead ? $"The flag is invalid: {Problem}." : "The flag is invalid. With the right to read it, qs flag eval shows why.");
            return;
        }

        json.WriteString("reason", Reason);
        if (!HasVariants)
        {
            json.WriteBoolean("value", IsEnabled);
            return;
        }

        if (Value is not null)
        {
            json.WritePropertyName("value");
            json.WriteRawValue(Value, skipInputValidation: true);
        }

        if (Variant is not null)
        {
            json.WriteString("variant", Variant);
        }

        json.WriteStartObject("metadata");
        json.WriteBoolean("enabled", IsEnabled);
        json.WriteEndObject();
    }
}
