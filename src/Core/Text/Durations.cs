using System.Buffers;
using System.Globalization;

namespace Quicksilver.Core;

/// <summary>Durations as people write them in settings and on the command line: numbers with their units, such as <c>30s</c>, <c>7d</c> or <c>1h30m</c>.</summary>
internal static class Durations
{
    /// <summary>Largest first, which is also their order in a text.</summary>
    private static readonly (string Unit, string Word, long Milliseconds)[] Units =
        [("d", "day", 86_400_000), ("h", "hour", 3_600_000), ("m", "minute", 60_000), ("s", "second", 1_000), ("ms", "millisecond", 1)];

    private static readonly SearchValues<char> s_number = SearchValues.Create("0123456789.");

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public static TimeSpan Parse(string text) => TryParse(text, out var duration)
        ? duration
        : throw new FormatException($"'{text}' is not a duration: write a number and its unit, such as 500ms, 90s, 15m, 12h or 30d.");

    public static bool TryParse(string text, out TimeSpan duration)
    {
        duration = default;
        var (total, next) = (0.0, 0);
        var rest = text.AsSpan().Trim();
        do
        {
            var numberLength = rest.IndexOfAnyExcept(s_number);
            if (numberLength < 0 || !double.TryParse(rest[..numberLength], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
            {
                return false;
            }

            rest = rest[numberLength..];
            var name = (rest.IndexOfAnyExceptInRange('a', 'z') is >= 0 and var end ? rest[..end] : rest).ToString();
            var unit = Array.FindIndex(Units, next, one => one.Unit == name);
            if (unit < 0)
            {
                return false;
            }

            (total, next) = (total + (number * Units[unit].Milliseconds), unit + 1);
            rest = rest[name.Length..];
        }
        while (!rest.IsEmpty);

        if (total > TimeSpan.MaxValue.TotalMilliseconds / 2)
        {
            return false;
        }

        duration = TimeSpan.FromMilliseconds(Math.Round(total));
        return true;
    }

    /// <summary>As <see cref="TryParse"/>, and also the forms of .NET, which settings have always taken.</summary>
    public static bool TryParseSetting(string text, out TimeSpan duration) => TryParse(text, out duration) || TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out duration);

    /// <summary>
    /// What a form of .NET means, in words, if its writer may have meant something else: <c>30</c> and <c>48:00:00</c> are days, <c>00:30</c> is minutes.
    /// Otherwise null.
    /// </summary>
    public static string? MeaningIfAmbiguous(string text) =>
        TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var duration) && duration > TimeSpan.Zero && text.Split(':') is var parts && !parts[0].Contains('.')
            && (parts.Length < 3 || (parts.Length == 3 && duration.Days > 0))
            ? string.Join(' ', PartsOf(duration).Select(part => $"{part.Count} {part.Word}{(part.Count == 1 ? "" : "s")}"))
            : null;

    /// <summary>What <see cref="Parse"/> reads, for a millisecond or more.</summary>
    public static string Format(TimeSpan duration) => string.Concat(PartsOf(duration).Select(part => $"{part.Count}{part.Unit}"));

    private static IEnumerable<(long Count, string Unit, string Word)> PartsOf(TimeSpan duration)
    {
        var rest = (long)duration.TotalMilliseconds;
        foreach (var (unit, word, milliseconds) in Units)
        {
            if (rest >= milliseconds)
            {
                yield return (rest / milliseconds, unit, word);
                rest %= milliseconds;
            }
        }
    }
}
