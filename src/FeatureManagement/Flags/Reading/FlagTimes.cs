using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// The times of a window. One without an offset is UTC: the library would take the time zone of each process that reads it.
/// </summary>
internal static partial class FlagTimes
{
    /// <summary>Null if the text is not a time, or has two meanings.</summary>
    public static DateTimeOffset? Parse(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) && !IsAmbiguous(text)
            ? time
            : null;

    /// <summary>Whether the day and the month can change places, as in 04/01/2027.</summary>
    public static bool IsAmbiguous(string? text) =>
        text is not (null or [_, _, _, _, '-', ..]) && DayAndMonth().Match(text) is { Success: true, Groups: var parts }
        && parts[1].Value != parts[2].Value;

    public static string Format(DateTimeOffset time) => time.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture);

    public static bool LacksOffset(string? text) =>
        DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind, out var time)
        && time.Kind == DateTimeKind.Unspecified;

    /// <summary>The fields of a time window filter that have a time.</summary>
    public static IEnumerable<(JsonObject Parent, string Name)> FieldsOf(JsonObject filter)
    {
        var window = filter["parameters"];
        (JsonNode? Parent, string Name)[] fields =
            [(window, "Start"), (window, "End"), (window.Field("Recurrence").Field("Range"), "EndDate")];
        return fields.Where(field => field.Parent.Text(field.Name) is not null).Select(field => (field.Parent!.AsObject(), field.Name));
    }

    [GeneratedRegex(@"(?<![\d:/.+-]|\d{4}\. )0?([1-9]|1[0-2])[/.-] ?0?([1-9]|1[0-2])(?![\d:])")]
    private static partial Regex DayAndMonth();
}
