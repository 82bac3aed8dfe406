using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>Reads a time of day.</summary>
internal sealed partial class TimeCell() : CellType("08:30:00")
{
    private static readonly string[] s_formats = ["H:mm:ss.FFFFFFF", "H:mm", "h:mm:ss.FFFFFFF tt", "h:mm tt"];

    /// <summary>Drops digits below 100 ns, as the serializer does for a DateTime. .NET 11 would read the end of a day as its start.</summary>
    public static TimeOnly? Parse(string text) =>
        !text.StartsWith("24:", StringComparison.Ordinal)
        && TimeOnly.TryParseExact(ExcessDigits().Replace(text, ""), s_formats, CultureInfo.InvariantCulture, default, out var time)
            ? time
            : null;

    public override bool Keeps(ref Utf8JsonReader reader) => base.Keeps(ref reader) || DurationCell.IsStandard(reader.ValueSpan);

    public override string? ToJson(string text) => Parse(text) is { } time ? $"\"{time:O}\"" : null;

    [GeneratedRegex(@"(?<=\.[0-9]{7})[0-9]+")]
    private static partial Regex ExcessDigits();
}

/// <summary>Reads an interval of days and a time. A month or a year has no fixed length, and is not read.</summary>
internal sealed partial class DurationCell() : CellType("36:30:00 or 1 day 12:30:00")
{
    /// <summary>A number has no unit, although the serializer takes it for days.</summary>
    public static bool IsStandard(ReadOnlySpan<byte> text) =>
        text.Contains((byte)':') && Utf8Parser.TryParse(text, out TimeSpan _, out var length, 'c') && length == text.Length;

    public override bool Keeps(ref Utf8JsonReader reader) => base.Keeps(ref reader) || IsStandard(reader.ValueSpan);

    public override bool Rejects(string text) => !CellText.IsNull(text) && !text.Contains(':');

    public override string? ToJson(string text)
    {
        var parts = Pattern().Match(text).Groups;
        if (!parts["days"].Success && !parts["hours"].Success)
        {
            var isStandard = (text == "0" || text.Contains(':')) && TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out _);
            return isStandard ? CellText.Quote(text) : null;
        }

        var seconds = (Part("hours") * 3_600) + (Part("minutes") * 60) + Part("seconds");
        var total = (Part("days") * 86_400) + (parts["sign"].Value == "-" ? -seconds : seconds);
        return $"\"{TimeSpan.FromTicks((long)(total * TimeSpan.TicksPerSecond)):c}\"";

        decimal Part(string name) => parts[name].Success ? decimal.Parse(parts[name].Value, CultureInfo.InvariantCulture) : 0;
    }

    [GeneratedRegex(
        @"^(?:(?<days>-?[0-9]{1,6}) days?,? ?)?"
        + @"(?:(?<sign>[+-]?)(?<hours>[0-9]{1,7}):(?<minutes>[0-5][0-9]):(?<seconds>[0-5][0-9](?:\.[0-9]{1,9})?))?\z")]
    private static partial Regex Pattern();
}
