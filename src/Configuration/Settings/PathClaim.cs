using Quicksilver.Core;

namespace Quicksilver.Configuration;

internal enum ClaimKind : byte
{
    Value,

    /// <summary>A value that an array of a later layer has replaced.</summary>
    Replaced,
    Array,

    /// <summary>The key has no effect, and the value of the claim says why.</summary>
    Ignored,

    /// <summary>The key cannot be parsed, and the value of the claim says why.</summary>
    Fault,
}

/// <summary>What one key says about one path of the settings.</summary>
/// <param name="Row">Null for a value of the application itself.</param>
/// <param name="Index">The position among the claims of a JSON key; -1 for a plain key.</param>
internal sealed record PathClaim(string Path, string? Value, Row? Row, short Layer, int Index = -1, ClaimKind Kind = ClaimKind.Value)
{
    public const short OverrideLayer = short.MaxValue - 1;
    public const short ProcessLayer = short.MaxValue;

    private const string JsonSuffix = ".json";

    /// <summary>Values come first. Of those for one path, the first gives the spelling, and the last wins.</summary>
    public static Comparer<PathClaim> Order { get; } = Comparer<PathClaim>.Create((one, other) =>
        one.Kind != other.Kind ? (int)one.Kind - (int)other.Kind
        : one.Layer != other.Layer ? one.Layer - other.Layer
        : ByteOrder.Instance.Compare(one.Row?.Key ?? "", other.Row?.Key ?? "") is not 0 and var byKey ? byKey
        : one.Index != other.Index ? one.Index - other.Index
        : StringComparer.OrdinalIgnoreCase.Compare(one.Path, other.Path));

    /// <summary>A row keeps the claims of its JSON, so that it is parsed once.</summary>
    public static PathClaim[] Of(SourcePlan plan, Row? row)
    {
        if (row is null || row.Parsed is not null || (short)plan.LayerOf(row.Key) is not (>= 0 and var layer))
        {
            return (PathClaim[]?)row?.Parsed ?? [];
        }

        var name = row.Key[plan.Prefixes[layer].Length..];
        var isJson = name.EndsWith(JsonSuffix, StringComparison.OrdinalIgnoreCase);

        // A prefix may have been written without its slash.
        var path = (isJson ? name[..^JsonSuffix.Length] : name).Replace("__", ":", StringComparison.Ordinal).Replace('/', ':').Trim(':');
        var claim = new PathClaim(path, row.Text, row, layer);
        return isJson ? (PathClaim[])(row.Parsed = OfJson(claim))
            : row.Text is null ? [claim with { Kind = ClaimKind.Ignored, Value = $"the value of {row} is not text." }]
            : path.Length == 0 ? [claim with { Kind = ClaimKind.Ignored, Value = $"{row} has no name after its prefix." }]
            : [claim];
    }

    private static PathClaim[] OfJson(PathClaim whole)
    {
        try
        {
            var json = JsonSettings.Parse(whole.Value, whole.Path, mustBeObject: whole.Path.Length == 0);
            return
            [
                .. json.Values.Select((pair, index) => whole with { Path = pair.Key, Value = pair.Value, Index = index }),
                .. json.Arrays.Select((path, index) => whole with { Path = path, Value = null, Index = index, Kind = ClaimKind.Array }),
            ];
        }
        catch (FormatException e)
        {
            return [whole with { Kind = ClaimKind.Fault, Value = $"The value of {whole.Row} {e.Message}." }];
        }
    }
}
