using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>Reads dates that start with the year, for a DateTime, a DateTimeOffset or a DateOnly.</summary>
internal sealed partial class DateCell(Type type, string example) : CellType(example)
{
    public override bool MayRespell => type == typeof(DateTime);

    /// <summary>The serializer uses the machine's zone for a DateTime with an offset, and for a DateTimeOffset without one.</summary>
    public override bool Keeps(ref Utf8JsonReader reader) => base.Keeps(ref reader)
        || (reader.TryGetDateTime(out var time) && (type == typeof(DateOnly)
            ? reader.ValueSpan.Length == "2026-07-04".Length
            : time.Kind != (type == typeof(DateTime) ? DateTimeKind.Local : DateTimeKind.Unspecified)));

    public override bool Rejects(string text) => !CellText.IsNull(text);

    /// <summary>A local time reads back in UTC, so it is written in UTC. The format is that of the serializer.</summary>
    public override string? Respell(ref Utf8JsonReader reader)
    {
        if (!MayRespell || reader.ValueSpan is not [.., (byte)'+' or (byte)'-', _, _, (byte)':', _, _]
            || !DateTimeOffset.TryParse(CellText.Of(ref reader), CultureInfo.InvariantCulture, out var instant))
        {
            return null;
        }

        return CellText.Quote(instant.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", CultureInfo.InvariantCulture));
    }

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
