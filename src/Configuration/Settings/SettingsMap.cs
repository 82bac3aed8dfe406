using System.Collections.Immutable;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>
/// The settings of one revision, each with the key that it comes from. Immutable; it shares what is unchanged with earlier
/// maps.
/// </summary>
internal sealed class SettingsMap(SettingsTree tree, ImmutableSortedSet<PathClaim> faults,
    ImmutableSortedDictionary<PathClaim, ReaderFault> conflicts)
{
    /// <summary>A load is applied in steps, so that its temporary objects die young.</summary>
    private const int RowsPerStep = 1_000;

    public static readonly SettingsMap Empty =
        new(SettingsTree.Empty, ImmutableSortedSet.Create<PathClaim>(PathClaim.Order),
            ImmutableSortedDictionary.Create<PathClaim, ReaderFault>(PathClaim.Order));

    private readonly SettingsTree _tree = tree;

    /// <summary>One for each key that cannot be parsed. The map lacks their settings.</summary>
    public IEnumerable<ReaderFault> Faults => faults.Select(claim => new ReaderFault($"key {claim.Row!.Key}", claim.Value!));

    /// <summary>One for each setting to which two keys of one prefix give different values.</summary>
    public IEnumerable<ReaderFault> Conflicts => conflicts.Values;

    /// <summary>The map without any keys, which has only the overrides.</summary>
    public static SettingsMap Of(SourcePlan plan) =>
        Empty.With([], plan.Overrides.Select((pair, index) => new PathClaim(pair.Key, pair.Value, null, PathClaim.OverrideLayer, index)));

    public SettingsMap With(SourcePlan plan, IEnumerable<(Row? Old, Row? New)> changes) =>
        changes.Chunk(RowsPerStep).Aggregate(this, (map, some) =>
        map.With(some.SelectMany(change => PathClaim.Of(plan, change.Old)), some.SelectMany(change => PathClaim.Of(plan, change.New))));

    public SettingsMap With(string path, string? value) => With([], [new(path, value, null, PathClaim.ProcessLayer)]);

    private SettingsMap With(IEnumerable<PathClaim> removed, IEnumerable<PathClaim> added)
    {
        static bool IsFault(PathClaim claim) => claim.Kind == ClaimKind.Fault;
        var (nextFaults, nextConflicts) = (faults, conflicts);
        var next = _tree.With(removed, added, (before, after) =>
        {
            if (Array.Exists(before, IsFault) || Array.Exists(after, IsFault))
            {
                nextFaults = nextFaults.Except(before.Where(IsFault)).Union(after.Where(IsFault));
            }

            if (before.Length > 1 || after.Length > 1)
            {
                nextConflicts = nextConflicts.RemoveRange(before).SetItems(ConflictOf(after));
            }
        });
        return new(next, nextFaults, nextConflicts);
    }

    /// <summary>The pairs of keys of one prefix that set one path.</summary>
    private static IEnumerable<(PathClaim Lost, PathClaim Won)> Overlaps(PathClaim[] claims) =>
        claims.Zip(claims.Skip(1), (lost, won) => (lost, won))
        .Where(pair => pair is { lost.Value: not null, won.Kind: ClaimKind.Value } && pair.lost.Layer == pair.won.Layer
            && pair.lost.Row != pair.won.Row);

    /// <summary>A single key may be meant to override a part of a JSON section, so only plain keys conflict.</summary>
    private static IEnumerable<KeyValuePair<PathClaim, ReaderFault>> ConflictOf(PathClaim[] claims) =>
        from pair in Overlaps(claims).Where(pair => pair is { Lost.Index: < 0, Won.Index: < 0 } && pair.Lost.Value != pair.Won.Value)
            .TakeLast(1)
        let key = pair.Lost.Row!.Key
        select KeyValuePair.Create(pair.Won, new ReaderFault(
            $"key {key}",
            $"Key '{key}' has no effect, because key '{pair.Won.Row!.Key}' sets '{pair.Won.Path}' to another value. Delete one."));

    private static IEnumerable<(PathClaim Claim, string Cause)> IgnoredOf(PathNode node) => node.More is null ? [] : Overlaps(node.Claims)
        .Select(pair => (pair.Won,
        $"key '{pair.Lost.Row!.Key}' sets '{pair.Won.Path}', and so does key '{pair.Won.Row!.Key}', which wins. Delete one."))
        .Concat(node.Claims.Where(claim => claim.Kind == ClaimKind.Ignored).Select(claim => (claim, claim.Value!)));

    /// <summary>A sentence for each key that has no effect, unless it was true of an earlier map too.</summary>
    public IEnumerable<string> IgnoredSince(SettingsMap before) => _tree.Nodes.ChangesSince(before._tree.Nodes)
        .Where(change => change.New.More?.Claims.Length > 0)
        .SelectMany(change => IgnoredOf(change.New).ExceptBy(IgnoredOf(change.Old).Select(one => one.Cause), one => one.Cause))
        .OrderBy(one => one.Claim, PathClaim.Order).Select(one => one.Cause);

    /// <summary>True for a section that is a JSON array.</summary>
    public bool IsArray(string path) => _tree.Arrays.Find(path) is not null;

    /// <summary>True for an array, and for all that is below it.</summary>
    public bool IsInArray(string? path) => path is not null && _tree.ArrayLayerOf(path) >= 0;

    /// <summary>The arrays in which anything may differ from an earlier map.</summary>
    public IEnumerable<string> ArraysChangedSince(SettingsMap before) =>
        _tree.Arrays.IsEmpty ? [] : _tree.Nodes.ChangesSince(before._tree.Nodes)
        .SelectMany(change => change.New.Claims.Concat(change.Old.Claims).Take(1)).SelectMany(claim => SectionsOf(claim.Path))
        .Select(section => _tree.Arrays.Find(section)).OfType<PathClaim>().Distinct().Order(PathClaim.Order).Select(array => array.Path);

    /// <summary>True if there is a setting at or below a path. The empty one stands for the root.</summary>
    public bool Has(string section) => (section.Length == 0 ? _tree.Top.Min : _tree.Nodes.Find(section).First)?.Kind == ClaimKind.Value;

    public bool HasChildren(string section) => _tree.Nodes.Find(section).Children.Min?.Kind == ClaimKind.Value;

    public bool TryGet(string path, out string? value, out Row? row)
    {
        var setting = _tree.Nodes.Find(path).Setting;
        (value, row) = (setting?.Value, setting?.Row);
        return setting is not null;
    }

    public IEnumerable<string> GetChildKeys(IEnumerable<string> earlier, string? section) =>
        (section is null ? _tree.Top : _tree.Nodes.Find(section).Children).All.TakeWhile(first => first.Kind == ClaimKind.Value)
            .Select(first => first.Path[((section?.Length ?? -1) + 1)..SettingsTree.EndOfChild(section, first)])
            .Concat(IsInArray(section) ? [] : earlier).Order(ConfigurationKeyComparer.Instance);

    public bool HasSameValues(SettingsMap other) =>
        !Differences(other).Any() && _tree.Arrays.ChangesSince(other._tree.Arrays).TrueForAll(change => change is (not null, not null));

    /// <summary>The settings that differ from an earlier map, each with its key. A deleted one has no value, and its former key.</summary>
    /// <param name="section">Only this setting and those below it count. The empty one stands for the root.</param>
    public List<SettingChange> ChangesSince(SettingsMap before, string section = "") =>
    [
        .. Differences(before).Select(change => (change.New, Named: change.New ?? change.Old!))
            .Where(change => section.Length == 0 || IsWithin(change.Named.Path, section))
            .OrderBy(change => change.New is null).ThenBy(change => change.Named, PathClaim.Order)
            .Select(change => new SettingChange(change.Named.Path, change.New?.Value, change.Named.Row)),
    ];

    private IEnumerable<(PathClaim? Old, PathClaim? New)> Differences(SettingsMap before) => _tree.Nodes.ChangesSince(before._tree.Nodes)
        .Select(change => (Old: change.Old.Setting, New: change.New.Setting))
        .Where(change => (change.Old is null, change.Old?.Value) != (change.New is null, change.New?.Value));

    /// <summary>The hidden rows, and those that have changed a setting, if only by no longer hiding an earlier layer.</summary>
    public IEnumerable<TrackedChange> Track(SourcePlan plan, Row[] changed, SettingsMap before)
    {
        var changes = ChangesSince(before);
        var paths = changes
            .SelectMany(change => new[] { change.Row, before._tree.Nodes.Find(change.Path).Setting?.Row }, (change, row) => (change, row))
            .ToLookup(one => one.row?.Key, one => one.change.Path);
        var removed = changes.Where(change => change.Value is null)
            .SelectMany(change => SectionsOf(change.Path), (change, section) => (change, section))
            .ToLookup(one => one.section, one => one.change.Path, StringComparer.OrdinalIgnoreCase);

        // A row that a later layer hides wholly has no setting, so nothing can use it.
        bool IsVisible(Row row) => PathClaim.Of(plan, row).Any(claim => _tree.Nodes.Find(claim.Path).Setting?.Row?.Key == row.Key);
        return changed.Where(row => paths.Contains(row.Key) || !IsVisible(row)).Select(row =>
        {
            // An array also removes the elements of an earlier layer, which belong to another key.
            var arrays = PathClaim.Of(plan, row).Where(claim => claim.Kind == ClaimKind.Array);
            string[] all = [.. paths[row.Key].Union(arrays.SelectMany(array => removed[array.Path]))];
            return new TrackedChange(row, all)
            {
                AddedOrRemoved = Array.FindAll(all, path => TryGet(path, out _, out _) != before.TryGet(path, out _, out _)),
            };
        });
    }

    /// <summary>A path, and all sections above it.</summary>
    public static IEnumerable<string> SectionsOf(string path)
    {
        for (var section = path; section is not null; section = ConfigurationPath.GetParentPath(section))
        {
            yield return section;
        }
    }

    /// <summary>True for the section itself, and for the settings below it.</summary>
    private static bool IsWithin(string path, string section) =>
        path.StartsWith(section, StringComparison.OrdinalIgnoreCase) && path.AsSpan(section.Length) is [] or [':', ..];
}
