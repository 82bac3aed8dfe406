using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Shows a list in a log line. A record would print only the name of its type.</summary>
internal static class ListText
{
    private const int MaxItems = 10;

    public static string Of<T>(IReadOnlyList<T> items)
    {
        var rest = items.Count > MaxItems ? $", and {items.Count - MaxItems} more" : "";
        return $"[{string.Join(", ", items.Take(MaxItems).Select(Describe))}{rest}]";
    }

    /// <summary>Leaves out the values, which may be secrets.</summary>
    private static string? Describe<T>(T item) => item switch
    {
        Row row => row.Key.ToString(),
        Change.Put put => $"Put {{ Key = {put.Key} }}",
        KeyVersion version => version.Revision.ToString(),
        _ => item?.ToString(),
    };
}
