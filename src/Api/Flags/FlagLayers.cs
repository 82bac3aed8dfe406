using System.Text;
using System.Text.Unicode;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// What a caller may evaluate through its prefixes. Invariant: no answer depends on whether a key outside of its rights exists. So a
/// flag is refused if a later layer is closed to the caller: a key there could override it.
/// </summary>
/// <param name="prefixes">Empty for the whole keyspace.</param>
/// <param name="rights">The keys that the caller may evaluate.</param>
internal sealed class FlagLayers(IReadOnlyList<string> prefixes, AccessScope rights)
{
    private readonly IReadOnlyList<string> _layers = prefixes.Count == 0 ? [""] : prefixes;

    /// <summary>A prefix below which the caller may evaluate nothing, or null.</summary>
    public string? Closed => _layers.FirstOrDefault(prefix => !rights.Overlaps(Encoding.UTF8.GetBytes(prefix)));

    /// <summary>Whether the caller may know that no layer has a name.</summary>
    public bool MayMiss(ReadOnlySpan<byte> name) => IsOpen(name, fromLayer: 0);

    public bool MayEvaluate(StoredFlag flag) =>
        rights.Include(flag.Key.Span) && IsOpen(Encoding.UTF8.GetBytes(flag.Name), LayerOf(flag.Key) + 1);

    /// <summary>A segment that the caller may not evaluate in every layer, or null. A flag that is off needs none.</summary>
    public string? FindClosedSegment(Flag flag) =>
        flag.IsEnabled ? flag.Segments.FirstOrDefault(name => !MayMiss(Encoding.UTF8.GetBytes(name))) : null;

    /// <summary>The prefixes to scan for all flags, in order and without overlap.</summary>
    public List<ReadOnlyMemory<byte>> Ranges()
    {
        var granted = rights.Disjoint();
        var ranges = new List<ReadOnlyMemory<byte>>();
        foreach (var layer in _layers.Select(prefix => Encoding.UTF8.GetBytes(prefix)))
        {
            ranges.AddRange(rights.Include(layer) ? [layer] : granted.Where(prefix => prefix.Span.StartsWith(layer)));
        }

        return new AccessScope([.. ranges]).Disjoint();
    }

    /// <summary>Each spelling of a name among the rows, with the flag that <see cref="FlagFinder"/> finds for it.</summary>
    /// <param name="rows">In byte order.</param>
    public IEnumerable<(string Name, StoredFlag Flag)> Resolve(IEnumerable<Row> rows)
    {
        var flags = new List<(int Layer, StoredFlag Flag)>();
        foreach (var row in rows.Where(row => rights.Include(row.Key.Span) && Utf8.IsValid(row.Key.Span)))
        {
            var (layer, key) = (LayerOf(row.Key), Encoding.UTF8.GetString(row.Key.Span));
            if (layer >= 0 && (prefixes.Count == 0 ? key : KeyLayers.FlagNameOf(prefixes[layer], key)) is { Length: > 0 } name)
            {
                flags.Add((layer, new(row.Key, name, row.Entry)));
            }
        }

        foreach (var spellings in flags.GroupBy(one => one.Flag.Name, FlagNames.Comparer))
        {
            var top = spellings.Max(one => one.Layer);
            var winners = spellings.Where(one => one.Layer == top).Select(one => one.Flag).ToList();
            var exact = winners.ToLookup(flag => flag.Name, StringComparer.Ordinal);
            foreach (var name in spellings.Select(one => one.Flag.Name).Distinct())
            {
                var flag = exact[name].FirstOrDefault() ?? winners[^1];
                if (MayEvaluate(flag))
                {
                    yield return (name, flag);
                }
            }
        }
    }

    private int LayerOf(Key key) => KeyLayers.LayerOf(_layers, Encoding.UTF8.GetString(key.Span));

    private bool IsOpen(ReadOnlySpan<byte> name, int fromLayer)
    {
        foreach (var prefix in _layers.Skip(fromLayer))
        {
            // The slash after a prefix is not part of the name.
            var start = Encoding.UTF8.GetBytes(prefix);
            if (!rights.Include([.. start, .. name]) && (start is [] or [.., (byte)'/'] || !rights.Include([.. start, (byte)'/', .. name])))
            {
                return false;
            }
        }

        return true;
    }
}
