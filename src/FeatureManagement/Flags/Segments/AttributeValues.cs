using System.Collections;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Primitives;

namespace Quicksilver.FeatureManagement;

/// <summary>A number or a boolean. Only segments from flagd tell it from the same text.</summary>
/// <param name="MayBeText">True if a person has typed it, and so could not give it a type.</param>
internal sealed record Literal(string Text, bool MayBeText = false);

/// <summary>A value that no constraint can read.</summary>
/// <param name="Reason">Completes "it ...", and does not quote the value.</param>
internal sealed record Unusable(string Reason)
{
    public static Unusable Object { get; } = new("is an object");
}

/// <summary>
/// Turns what callers give into the forms that constraints read: null, a string, a <see cref="Literal"/>, an <see cref="Unusable"/>,
/// or an array of those.
/// </summary>
internal static class AttributeValues
{
    /// <summary>Of the characters of a text, and of the items of a list: each constraint may search all of them.</summary>
    public const int MaxLength = 1_024;

    public static object? Normalize(object? value, bool isItem = false) => value switch
    {
        null or Literal or Unusable or string { Length: <= MaxLength } => value,
        string => new Unusable($"has more than {MaxLength} characters"),
        bool isTrue => new Literal(isTrue ? "true" : "false"),
        DateTimeOffset moment => FlagTimes.Format(moment),
        DateTime moment => moment.ToString("O", CultureInfo.InvariantCulture),
        Version version => version.ToString(version.Build < 0 ? 2 : 3),
        IConvertible number and not Enum when number.GetTypeCode() is >= TypeCode.SByte and <= TypeCode.Decimal =>
            new Literal(number.ToString(CultureInfo.InvariantCulture)),
        IFormattable other => other.ToString(null, CultureInfo.InvariantCulture),

        // A header is text, unless a request repeats it.
        StringValues { Count: <= 1 } header => Normalize((string?)header),
        JsonElement json => OfJson(json, isItem),
        JsonValue json => Normalize(json.GetValue<object>(), isItem),
        IDictionary or JsonObject => Unusable.Object,
        IEnumerable items => isItem ? new Unusable("has a list within a list") : ListOf(items),
        _ => new Unusable($"has a value of the type {value.GetType().Name}"),
    };

    /// <summary>Reads what a person has typed: a list such as <c>[admin, editor]</c>, or one value.</summary>
    public static object Parse(string text)
    {
        if (text is not ['[', .. var inner, ']'])
        {
            return ParseItem(text);
        }

        var items = inner.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return Array.ConvertAll(items, item => item is ['"', .. var quoted, '"'] ? quoted : ParseItem(item));
    }

    /// <summary>Null unless the normalized value is one text, number or boolean.</summary>
    public static string? TextOf(object? value) => value as string ?? (value as Literal)?.Text;

    private static object ParseItem(string text) =>
        text is "true" or "false" || CallerAttributes.Parse(text, AttributeKind.Number) is not null
            ? new Literal(text, MayBeText: true)
            : text;

    private static object ListOf(IEnumerable items)
    {
        object?[] list = [.. items.Cast<object?>().Take(MaxLength + 1).Select(item => Normalize(item, isItem: true))];
        return list.Length <= MaxLength ? list : new Unusable($"has more than {MaxLength} items");
    }

    private static object? OfJson(JsonElement json, bool isItem)
    {
        try
        {
            return json.ValueKind switch
            {
                JsonValueKind.String => Normalize(json.GetString()),
                JsonValueKind.Number when json.GetRawText() is { Length: > MaxLength } digits => Normalize(digits),
                JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False => new Literal(json.GetRawText()),
                JsonValueKind.Array => Normalize(json.EnumerateArray(), isItem),
                JsonValueKind.Object => Unusable.Object,
                _ => null,
            };
        }
        catch (InvalidOperationException)
        {
            return new Unusable("is not valid text");
        }
    }
}
