using System.Globalization;
using System.Text.Json.Nodes;

namespace Quicksilver.Flags;

/// <summary>
/// The times of a window. One without an offset is UTC: the library would take the time zone of each process that reads it.
/// </summary>
internal static class FlagTimes
{
    public static DateTimeOffset? Parse(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time : null;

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
}
