using System.Globalization;

namespace Quicksilver.Flags;

/// <summary>What segments know of one caller. It parses a value once for all constraints in a row. For one thread.</summary>
/// <param name="values">By their names, which are case-sensitive. Text, numbers, booleans, times and versions count.</param>
internal sealed class CallerAttributes(string? user, IReadOnlyDictionary<string, object?>? values, TimeProvider time)
{
    public const string User = "targetingKey";

    /// <summary>The present, unless the caller gives another time.</summary>
    public const string Now = "currentTime";

    /// <summary>A longer value counts as missing: each constraint may search all of it.</summary>
    private const int MaxLength = 1_024;

    private (string? Name, AttributeKind Kind, object? Value) _last;

    /// <summary>Null if the text is not of that kind. The same in every culture.</summary>
    public static object? Parse(string? text, AttributeKind kind) => text is null ? null : kind switch
    {
        AttributeKind.Number =>
            decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null,

        // Without a whole date, the parser would take today's.
        AttributeKind.Time => text is [_, _, _, _, '-', ..] && !FlagTimes.LacksOffset(text) ? FlagTimes.Parse(text) : null,
        AttributeKind.Version => SemanticVersion.Parse(text),
        _ => text,
    };

    /// <summary>Of two results of <see cref="Parse"/> for one kind.</summary>
    public static int Compare(object one, object other) => ((IComparable)one).CompareTo(other);

    public string? TextOf(string name) => (name == User && !string.IsNullOrEmpty(user) ? user : values?.GetValueOrDefault(name)) switch
    {
        null when name == Now => FlagTimes.Format(time.GetUtcNow()),
        string text => text.Length <= MaxLength ? text : null,
        bool isTrue => isTrue ? "true" : "false",
        DateTimeOffset moment => FlagTimes.Format(moment),
        DateTime moment => moment.ToString("O", CultureInfo.InvariantCulture),
        Version version => version.ToString(version.Build < 0 ? 2 : 3),
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
        _ => null,
    };

    public object? Read(string name, AttributeKind kind)
    {
        if (kind == AttributeKind.Text)
        {
            return TextOf(name);
        }

        _last = _last.Name == name && _last.Kind == kind ? _last : (name, kind, Parse(TextOf(name), kind) ?? ParseFourParts(TextOf(name), kind));
        return _last.Value;
    }

    /// <summary>The name of an attribute that differs from a missing one only in case; null if there is none.</summary>
    public string? FindSimilar(string name) => values?.Keys.FirstOrDefault(key => key != name && key.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>The last part of a version of .NET or Windows does not count, as if the caller had given a <see cref="Version"/>.</summary>
    private static object? ParseFourParts(string? text, AttributeKind kind) =>
        kind == AttributeKind.Version && Version.TryParse(text, out var version) && version.Revision >= 0 ? Parse(version.ToString(3), kind) : null;
}
