using System.Globalization;

namespace Quicksilver.FeatureManagement;

/// <summary>What segments know of one caller. It parses a value once for all constraints in a row. For one thread.</summary>
/// <param name="values">By their names, which are case-sensitive. See <see cref="AttributeValues"/>.</param>
internal sealed class CallerAttributes(string? user, IReadOnlyDictionary<string, object?>? values, TimeProvider time)
{
    public const string User = "targetingKey";

    /// <summary>The present, unless the caller gives another time.</summary>
    public const string Now = "currentTime";

    private const string GroupsName = "groups";

    private (string? Text, AttributeKind Kind, object? Value) _last;
    private Dictionary<string, object?>? _normalized;

    /// <summary>The attribute <c>groups</c>, unless the caller gives another one.</summary>
    public IEnumerable<string>? Groups { get; init; }

    /// <summary>
    /// The attributes that were needed and could not be used, each with its <see cref="Unusable.Reason"/>; null for none.
    /// </summary>
    public Dictionary<string, string>? Unused { get; private set; }

    /// <summary>Whether every context tells this attribute.</summary>
    public static bool IsBuiltIn(string name) => name is User or Now or GroupsName;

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

    /// <summary>In a form of <see cref="AttributeValues"/>.</summary>
    public object? ValueOf(string name)
    {
        var given = name == User && !string.IsNullOrEmpty(user) ? user : values?.GetValueOrDefault(name);
        given ??= name switch
        {
            Now => time.GetUtcNow(),
            GroupsName => Groups,
            _ => null,
        };
        if (given is null or string { Length: <= AttributeValues.MaxLength })
        {
            return given;
        }

        _normalized ??= [];
        return _normalized.TryGetValue(name, out var known) ? known : _normalized[name] = AttributeValues.Normalize(given);
    }

    /// <summary>Parses the value of an attribute, or one item of it. Null if that fails, which <see cref="Unused"/> then tells.</summary>
    public object? Read(string name, object value, AttributeKind kind)
    {
        if (AttributeValues.TextOf(value) is not { } text)
        {
            (Unused ??= [])[name] = (value as Unusable)?.Reason ?? "is a list, and one value is needed";
            return null;
        }

        if (kind == AttributeKind.Text)
        {
            return text;
        }

        if (_last.Text != text || _last.Kind != kind)
        {
            _last = (text, kind, Parse(text, kind) ?? ParseFourParts(text, kind));
        }

        if (_last.Value is null && text.Length > 0)
        {
            (Unused ??= [])[name] = $"is not a {NounOf(kind)}";
        }

        return _last.Value;
    }

    /// <summary>The value by which a percentage draws the caller; null if there is none.</summary>
    public string? UnitOf(string name) =>
        ValueOf(name) is { } value && Read(name, value, AttributeKind.Text) is string { Length: > 0 } unit ? unit : null;

    public static string NounOf(AttributeKind kind) => kind switch
    {
        AttributeKind.Time => "time with an offset",
        AttributeKind.Number => "number",
        _ => "version",
    };

    /// <summary>The name of an attribute that differs from a missing one only in case; null if there is none.</summary>
    public string? FindSimilar(string name) => values?.Keys.FirstOrDefault(key => key != name && key.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>The last part of a version of .NET or Windows does not count, as if the caller had given a <see cref="Version"/>.</summary>
    private static object? ParseFourParts(string? text, AttributeKind kind) =>
        kind == AttributeKind.Version && Version.TryParse(text, out var version) && version.Revision >= 0 ? Parse(version.ToString(3), kind) : null;
}
