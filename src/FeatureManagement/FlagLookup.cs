using System.Collections.Immutable;
using Quicksilver.Configuration;
using Quicksilver.Core;

namespace Quicksilver.FeatureManagement;

/// <summary>The flags and segments in use, by their names. Immutable; it shares what is unchanged with earlier versions.</summary>
internal sealed class FlagLookup(NameMap<Namesakes> byName, FlagLookup.Listing segments, FlagLookup.Listing drawing)
{
    public static readonly FlagLookup Empty = new(default, Listing.None, Listing.None);

    /// <summary>One for each name, whatever its case.</summary>
    public IEnumerable<KeyFlag> All =>
        byName.Values.OrderBy(one => one.Keys[0].Row.Key, ByteOrder.Instance).Select(one => one.Winner).OfType<KeyFlag>();

    /// <summary>For each exact name, that of the last layer that has it.</summary>
    public KeyFlag[] Segments => segments.All;

    /// <summary>The attributes by which any flag draws.</summary>
    public string[] DrawnBy => field ??= [.. drawing.All.SelectMany(one => one.Flag.Rules!.DrawnBy).Distinct()];

    /// <summary>The flags that have a <see cref="FlagRules.Split"/>.</summary>
    public Flag[] WithSplit => field ??= [.. drawing.All.Select(one => one.Flag).Where(flag => flag.Rules!.Split is not null)];

    public Namesakes this[string name] => byName.Find(name) ?? Namesakes.None;

    /// <param name="changed">Each replaces those of its name.</param>
    public FlagLookup With(List<(string Name, Namesakes Next)> changed) => new(
        byName.With(changed.Select(one => (one.Name, one.Name.Length, one.Next.Keys is [] ? null : one.Next))),
        segments.With(changed.SelectMany(one => this[one.Name].Segments), changed.SelectMany(one => one.Next.Segments)),
        drawing.With(changed.SelectMany(one => this[one.Name].Drawing), changed.SelectMany(one => one.Next.Drawing)));

    /// <summary>Some of the keys. Their array is made by the first caller that walks them all, so a change does not pay for it.</summary>
    internal sealed class Listing(ImmutableSortedDictionary<string, KeyFlag> byKey)
    {
        public static readonly Listing None = new(ImmutableSortedDictionary.Create<string, KeyFlag>(ByteOrder.Instance));

        public KeyFlag[] All => field ??= [.. byKey.Values];

        public Listing With(IEnumerable<KeyFlag> removed, IEnumerable<KeyFlag> added) =>
            byKey.RemoveRange(removed.Select(one => one.Row.Key)).SetItems(added.Select(one => KeyValuePair.Create(one.Row.Key, one)))
                is var next && next == byKey ? this : new(next);
    }
}
