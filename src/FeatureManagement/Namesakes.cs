namespace Quicksilver.FeatureManagement;

/// <summary>The keys that have one name, in any case and layer. Immutable.</summary>
internal sealed class Namesakes
{
    public static readonly Namesakes None = new([]);

    /// <summary>The flags that have the winner's layer and win if their exact spelling is asked for.</summary>
    private readonly KeyFlag[] _spelt = [];

    /// <param name="keys">In byte order.</param>
    public Namesakes(KeyFlag[] keys)
    {
        Keys = keys;
        foreach (var flag in keys)
        {
            if (Segment.IsName(flag.Name) && !(FindSegment(flag.Name)?.Layer > flag.Layer))
            {
                Segments = [.. Segments.Where(one => one.Name != flag.Name), flag];
            }

            if (flag.Flag.IsSegment)
            {
                continue;
            }

            // A valid flag wins over an invalid one of any layer.
            var other = Winner;
            Winner = other is null || (flag.Fault is null, flag.Layer).CompareTo((other.Fault is null, other.Layer)) >= 0 ? flag : other;
            if (other?.Layer == flag.Layer)
            {
                _spelt = [.. new[] { flag, other }.Concat(_spelt).DistinctBy(one => one.Name)];
                Collisions =
                [
                    .. Collisions,
                    $"key '{other.Row.Key}' names the same flag as key '{flag.Row.Key}', "
                        + "which wins unless the other spelling is asked for. Delete one.",
                ];
            }
        }

        _spelt = _spelt is [] ? [] : Array.FindAll(_spelt, one => one.Layer == Winner!.Layer);
    }

    public KeyFlag[] Keys { get; }

    /// <summary>Null if all keys are segments.</summary>
    public KeyFlag? Winner { get; }

    /// <summary>For each spelling, the segment of the last layer that has it.</summary>
    public KeyFlag[] Segments { get; } = [];

    /// <summary>A warning for each key whose name another key of the same layer has.</summary>
    public string[] Collisions { get; } = [];

    /// <summary>The flags that a name can find, and that draw by an attribute.</summary>
    public IEnumerable<KeyFlag> Drawing => _spelt.Prepend(Winner).OfType<KeyFlag>().Where(one => one.Flag.Rules?.DrawnBy.Length > 0);

    /// <summary>The last layer that has the name in any case wins; within it, the exact spelling.</summary>
    public KeyFlag? FindFlag(string name) => Find(_spelt, name) ?? Winner;

    public KeyFlag? FindSegment(string name) => Find(Segments, name);

    private static KeyFlag? Find(KeyFlag[] flags, string name)
    {
        foreach (var flag in flags)
        {
            if (flag.Name == name)
            {
                return flag;
            }
        }

        return null;
    }
}
