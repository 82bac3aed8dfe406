namespace Quicksilver.Core;

/// <summary>Reasons as lists of names, for JSON and headers. A reason of a later version is left out in both directions.</summary>
internal static class ReasonNames
{
    /// <summary>The trailer of a gRPC error, and the header of a reader's report.</summary>
    public const string Header = "quicksilver-reasons";

    public static IEnumerable<string> Of<T>(T reasons)
        where T : struct, Enum =>
        Enum.GetValues<T>().Where(one => !one.Equals(default(T)) && reasons.HasFlag(one)).Select(one => one.ToString());

    public static string ToHeader<T>(T reasons)
        where T : struct, Enum => string.Join(',', Of(reasons));

    public static T Parse<T>(IEnumerable<string> names)
        where T : struct, Enum => Enum.TryParse<T>(string.Join(',', names.Intersect(Enum.GetNames<T>())), out var reasons) ? reasons : default;

    public static T FromHeader<T>(string? header)
        where T : struct, Enum => header is null ? default : Parse<T>(header.Split(',', StringSplitOptions.TrimEntries));
}
