using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quicksilver.Client;

/// <summary>Reads dates that start with the year, for a DateTime, a DateTimeOffset or a DateOnly.</summary>
internal sealed partial class DateCell(Type type, string example) : CellType(example)
{
    public override bool Keeps(ref Utf8JsonReader reader) => base.Keeps(ref reader)
        || ((type != typeof(DateOnly) || reader.ValueSpan.Length == "2026-07-04".Length) && reader.TryGetDateTime(out _));

    public override string? FindAssumption(ref Utf8JsonReader reader) =>
        type == typeof(DateTimeOffset) && reader.TryGetDateTime(out var time) && time.Kind == DateTimeKind.Unspecified
            ? "is stored without a time zone, so each machine assumes its own. Export the time with its offset, or read it as a DateTime."
            : null;

    public override string? ToJson(string text)
    {
        if (text is "infinity" or "-infinity")
        {
            // PostgreSQL has these two for a period without an end or a start.
            var end = text.StartsWith('-') ? DateTime.MinValue : DateTime.MaxValue;
            return type == typeof(DateOnly) ? Quote(DateOnly.FromDateTime(end)) : Quote(DateTime.SpecifyKind(end, DateTimeKind.Utc));
        }

        var parts = Pattern().Match(text).Groups;
        var time = parts["time"].Success ? TimeCell.Parse(parts["time"].Value) : TimeOnly.MinValue;
        var day = parts["date"].Value.Replace('/', '-');
        if (time is null || !DateOnly.TryParseExact(day, "yyyy-M-d", CultureInfo.InvariantCulture, default, out var date))
        {
            return null;
        }

        var zone = parts["zone"];
        if (type == typeof(DateOnly))
        {
            return time == TimeOnly.MinValue && !zone.Success ? Quote(date) : null;
        }

        var local = date.ToDateTime(time.Value);
        if (!zone.Success)
        {
            return type == typeof(DateTime) ? Quote(local) : null;
        }

        var offset = zone.Value == "UTC" ? "Z" : zone.Value;
        if (!DateTimeOffset.TryParse($"{local:O}{offset}", CultureInfo.InvariantCulture, out var instant))
        {
            return null;
        }

        return type == typeof(DateTime) ? Quote(instant.UtcDateTime) : Quote(instant);
    }

    private static string Quote(IFormattable value) => $"\"{value.ToString("O", CultureInfo.InvariantCulture)}\"";

    [GeneratedRegex(
        @"^(?<date>[0-9]{4}[-/][0-9]{1,2}[-/][0-9]{1,2})"
        + @"(?:[ T](?<time>[0-9:.]+(?: [AP]M)?) ?(?<zone>Z|UTC|[+-][0-9]{2}(?::?[0-9]{2})?)?)?\z")]
    private static partial Regex Pattern();
}
