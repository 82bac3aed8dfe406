namespace Quicksilver.FeatureManagement;

internal enum FilterKind
{
    /// <summary>Known only to the applications that register it.</summary>
    Custom,
    AlwaysOn,
    Targeting,
    TimeWindow,
    Percentage,
}

/// <summary>How Microsoft.FeatureManagement finds a filter by its name.</summary>
internal static class FilterNames
{
    private static readonly FilterKind[] BuiltIn = [FilterKind.Targeting, FilterKind.TimeWindow, FilterKind.Percentage];

    public static string Of(FilterKind kind) => $"Microsoft.{kind}";

    public static FilterKind KindOf(string name) =>
        name.ToUpperInvariant() is "ALWAYSON" or "ON" ? FilterKind.AlwaysOn : Array.Find(BuiltIn, kind => Matches(name, Of(kind)));

    /// <summary>A name without a dot matches the last part of an alias.</summary>
    public static bool Matches(string name, string alias) =>
        name.Equals(name.Contains('.') ? alias : alias[(alias.LastIndexOf('.') + 1)..], StringComparison.OrdinalIgnoreCase);

    /// <summary>The built-in filter that a custom name is a typing error of, or null.</summary>
    public static string? FindMeant(string name) => BuiltIn
        .Where(kind => FlagNames.IsWithin(name, Of(kind), typos: 2)
            || FlagNames.IsWithin(name, $"{Of(kind)}Filter", typos: 0)
            || FlagNames.IsWithin(name, $"{kind}", typos: 1))
        .Select(Of)
        .FirstOrDefault();

    /// <summary>For a log, which gets names of code but no data.</summary>
    public static string Shown(string name) =>
        name.Length <= 100 && name.All(c => char.IsLetterOrDigit(c) || c is '.' or '_' or '-') ? name : "?";

    public static string Unknown(string name) =>
        $"the filter '{name}' is not one of {string.Join(", ", BuiltIn.Select(Of))}{(FindMeant(name) is { } meant ? $". Write {meant}" : "")}";
}
