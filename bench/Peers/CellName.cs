using System.Globalization;

namespace Quicksilver.Peers;

/// <summary>A cell as <c>--cells</c> names it, such as <c>get-64</c>.</summary>
internal sealed record CellName(string Kind, int Callers)
{
    /// <summary>Throws <see cref="UsageException"/>.</summary>
    public static CellName Parse(string name, params string[] kinds)
    {
        var dash = name.LastIndexOf('-');
        return dash > 0 && kinds.Contains(name[..dash]) && int.TryParse(name.AsSpan(dash + 1), CultureInfo.InvariantCulture, out var callers) && callers > 0
            ? new(name[..dash], callers)
            : throw new UsageException($"--cells has '{name}'; it must be one of {string.Join(", ", kinds.Select(kind => $"{kind}-N"))}, where N is the number of callers.");
    }

    public static string CallersText(int callers) => callers == 1 ? "1 caller" : string.Create(CultureInfo.InvariantCulture, $"{callers} callers");
}
