using System.Globalization;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Reads the time at which the key of a row expires.</summary>
internal static class ExpiryCell
{
    private static readonly DateCell s_instant = new(typeof(DateTimeOffset), ""), s_local = new(typeof(DateTime), "");

    /// <summary>
    /// Returns null for never. Throws <see cref="FormatException"/>, or <see cref="TwoMeaningsException"/> if the cell is not clear.
    /// </summary>
    /// <param name="place">Such as <c>line 3</c>.</param>
    public static DateTimeOffset? Read(string? cell, CsvColumns columns, string place)
    {
        var text = cell?.Trim() ?? "";
        if (CellText.IsNull(text) || Array.IndexOf(columns.Nulls, text) >= 0 || text == "infinity"
            || text.StartsWith("9999-", StringComparison.Ordinal))
        {
            return null;
        }

        var time = Parse(text, columns.TimeZone, place) ?? throw new FormatException(
            $"its column '{columns.Expires}' is not a time such as 2026-01-31T12:00:00Z, or seconds since 1970");
        if (time < ImportRecord.FirstExpiry)
        {
            throw new TwoMeaningsException($"{place} has an expiry time so early that it may mean never. "
                + $"If it does, add --null {Shell.Word(text)}, which makes that text null in all other columns too, or empty the cell. "
                + "If the row has expired, give it a later time.");
        }

        return time - TimeProvider.System.GetUtcNow() <= Limits.MaxTimeToLive ? time : throw new FormatException(
            $"its column '{columns.Expires}' is more than {Limits.MaxTimeToLive.Days} days ahead. "
            + "If that time means never, leave the cell empty, or name its text with --null");
    }

    private static DateTimeOffset? Parse(string text, TimeZoneInfo? zone, string place)
    {
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            // A smaller number may be a time to live, a date such as 20260131, or the day number of a spreadsheet.
            return number switch
            {
                >= 1_000_000_000 and < 10_000_000_000 => DateTimeOffset.FromUnixTimeSeconds(number),
                >= 1_000_000_000_000 and < 10_000_000_000_000 => DateTimeOffset.FromUnixTimeMilliseconds(number),
                _ => null,
            };
        }

        if (s_instant.ToJson(text) is { } instant)
        {
            return DateTimeOffset.Parse(instant.Trim('"'), CultureInfo.InvariantCulture);
        }

        if (s_local.ToJson(text) is not { } written)
        {
            return null;
        }

        var local = DateTime.Parse(written.Trim('"'), CultureInfo.InvariantCulture);
        return zone switch
        {
            _ when local < ImportRecord.FirstExpiry.UtcDateTime => DateTimeOffset.UnixEpoch,
            null => throw new TwoMeaningsException($"{place} has an expiry time without a time zone. "
                + "Name the zone, as in --time-zone UTC or --time-zone Europe/Berlin. A date means the start of its day."),
            _ when zone.IsInvalidTime(local) || zone.IsAmbiguousTime(local) =>
                throw new FormatException($"its expiry time is in the hour in which {zone.Id} changes its clocks. Add its offset"),
            _ => new DateTimeOffset(local, zone.GetUtcOffset(local)),
        };
    }
}
