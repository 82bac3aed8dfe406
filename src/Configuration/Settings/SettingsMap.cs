using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>The settings of one revision, each with the key that it comes from. Immutable once it is built.</summary>
internal sealed class SettingsMap(Dictionary<string, (string? Value, Row? Row)> settings)
{
    private const string JsonSuffix = ".json";

    public static readonly SettingsMap Empty = new([]);

    private readonly Dictionary<string, (string? Value, Row? Row)> _settings = settings;

    /// <param name="Json">Null for a plain value.</param>
    private sealed record Parsed(int Layer, string Path, JsonSettings? Json, ReaderFault? Fault = null);

    /// <param name="ignored">Gets a sentence for each key that has no effect.</param>
    /// <param name="faults">Gets one for each key that cannot be parsed. The map lacks their settings.</param>
    public static SettingsMap Of(SourcePlan plan, Row[] rows, int capacity, HashSet<string> ignored, List<ReaderFault> faults)
    {
        var settings = new Dictionary<string, (string? Value, Row? Row)>(Math.Max(capacity, rows.Length), StringComparer.OrdinalIgnoreCase);
        var conflicts = new Dictionary<string, ReaderFault>(StringComparer.OrdinalIgnoreCase);
        Parsed ParsedOf(Row row) => (Parsed)(row.Parsed ??= Parse(plan, row));
        void Set(string path, string? value, Row row)
        {
            if (!settings.TryAdd(path, (value, row)))
            {
                if (settings[path] is ({ } lost, { } other) && other != row && ParsedOf(other).Layer == ParsedOf(row).Layer)
                {
                    ignored.Add($"key '{other.Key}' sets '{path}', and so does key '{row.Key}', which wins. Delete one.");

                    // A single key may be meant to override a part of a JSON section.
                    if (lost != value && ParsedOf(other).Json is null && ParsedOf(row).Json is null)
                    {
                        conflicts[path] = new(
                            $"key {other.Key}", $"Key '{other.Key}' has no effect, because key '{row.Key}' sets '{path}' to another value. Delete one.");
                    }
                }

                settings[path] = (value, row);
            }
        }

        var arrays = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (var layer = 0; layer < plan.Prefixes.Length; layer++)
        {
            var own = Array.FindAll(rows, row => ParsedOf(row).Layer == layer);
            var ownArrays = own.SelectMany(row => ParsedOf(row).Json?.Arrays ?? []).ToHashSet(StringComparer.OrdinalIgnoreCase);
            RemoveBelow(settings, ownArrays);
            arrays.UnionWith(ownArrays);
            foreach (var row in own)
            {
                var parsed = ParsedOf(row);
                if (parsed.Fault is { } fault)
                {
                    faults.Add(fault);
                }
                else if (parsed.Json is { } json)
                {
                    json.Values.ForEach(pair => Set(pair.Key, pair.Value, row));
                }
                else if (row.Text is null || parsed.Path.Length == 0)
                {
                    ignored.Add(row.Text is null ? $"the value of {row} is not text." : $"{row} has no name after its prefix.");
                }
                else
                {
                    Set(parsed.Path, row.Text, row);
                }
            }
        }

        foreach (var (path, value) in plan.Overrides)
        {
            settings[path] = (value, null);
        }

        return new(settings) { Arrays = arrays, Conflicts = [.. conflicts.Values] };
    }

    private static Parsed Parse(SourcePlan plan, Row row)
    {
        var layer = plan.LayerOf(row.Key);
        var name = layer < 0 ? "" : row.Key[plan.Prefixes[layer].Length..];
        var isJson = name.EndsWith(JsonSuffix, StringComparison.OrdinalIgnoreCase);

        // A prefix may have been written without its slash.
        var path = (isJson ? name[..^JsonSuffix.Length] : name).Replace("__", ":", StringComparison.Ordinal).Replace('/', ':').Trim(':');
        try
        {
            return new(layer, path, isJson ? JsonSettings.Parse(row.Text, path, mustBeObject: path.Length == 0) : null);
        }
        catch (FormatException e)
        {
            return new(layer, path, null, new($"key {row.Key}", $"The value of {row} {e.Message}."));
        }
    }

    /// <summary>An array replaces that of an earlier layer whole; merged by index, it would inherit elements and their fields.</summary>
    private static void RemoveBelow(Dictionary<string, (string? Value, Row? Row)> settings, HashSet<string> arrays)
    {
        if (arrays.Count == 0)
        {
            return;
        }

        foreach (var path in settings.Keys.Where(path => IsInAny(arrays, path)))
        {
            settings.Remove(path);
        }
    }

    private static bool IsInAny(HashSet<string> sections, string? path)
    {
        for (var section = path; sections.Count > 0 && section is not null; section = ConfigurationPath.GetParentPath(section))
        {
            if (sections.Contains(section))
            {
                return true;
            }
        }

        return false;
    }

    public int Count => _settings.Count;

    /// <summary>One for each setting to which two keys of one prefix give different values.</summary>
    public ReaderFault[] Conflicts { get; private init; } = [];

    /// <summary>The sections that are JSON arrays.</summary>
    public HashSet<string> Arrays { get; private init; } = [];

    /// <summary>True for an array, and for all that is below it.</summary>
    public bool IsInArray(string? path) => IsInAny(Arrays, path);

    public bool HasChildren(string section) => GetChildKeys([], section).Any();

    public bool TryGet(string path, out string? value, out Row? row)
    {
        var isFound = _settings.TryGetValue(path, out var setting);
        (value, row) = setting;
        return isFound;
    }

    public IEnumerable<string> GetChildKeys(IEnumerable<string> earlier, string? section)
    {
        var prefix = section is null ? "" : section + ":";
        var children = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (var path in _settings.Keys)
        {
            if (path.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))
            {
                children.Add(path[prefix.Length..(path.IndexOf(':', prefix.Length) is var end and >= 0 ? end : path.Length)]);
            }
        }

        return children.Concat(IsInArray(section) ? [] : earlier).Order(ConfigurationKeyComparer.Instance);
    }

    /// <summary>A setting and all that are below it.</summary>
    public SettingsMap Within(string section) => section.Length == 0 ? this : new(new(
        _settings.Where(pair => $"{pair.Key}:".StartsWith($"{section}:", StringComparison.OrdinalIgnoreCase)),
        StringComparer.OrdinalIgnoreCase));

    public bool HasSameValues(SettingsMap other) =>
        Count == other.Count && Arrays.SetEquals(other.Arrays)
        && _settings.All(pair => other._settings.TryGetValue(pair.Key, out var same) && same.Value == pair.Value.Value);

    /// <summary>The settings that differ from an earlier map, each with its key. A deleted one has no value, and its former key.</summary>
    public List<SettingChange> ChangesSince(SettingsMap before) =>
    [
        .. _settings.Where(pair => !before._settings.TryGetValue(pair.Key, out var old) || old.Value != pair.Value.Value)
            .Select(pair => new SettingChange(pair.Key, pair.Value.Value, pair.Value.Row)),
        .. before._settings.Where(pair => !_settings.ContainsKey(pair.Key)).Select(pair => new SettingChange(pair.Key, null, pair.Value.Row)),
    ];

    /// <summary>The hidden rows, and those that have changed a setting, if only by no longer hiding an earlier layer.</summary>
    public IEnumerable<TrackedChange> Track(Row[] changed, SettingsMap before)
    {
        var changes = ChangesSince(before);
        var paths = changes
            .SelectMany(change => new[] { change.Row, before._settings.GetValueOrDefault(change.Path).Row }, (change, row) => (change, row))
            .ToLookup(one => one.row?.Key, one => one.change.Path);

        // A row that a later layer hides wholly has no setting, so nothing can use it.
        var visible = _settings.Values.Select(one => one.Row?.Key).ToHashSet();
        return changed.Where(row => paths.Contains(row.Key) || !visible.Contains(row.Key)).Select(row =>
        {
            // An array also removes the elements of an earlier layer, which belong to another key.
            var arrays = (row.Parsed as Parsed)?.Json?.Arrays ?? Enumerable.Empty<string>();
            var removed = changes.Where(change => change.Value is null && arrays.Any(array => IsWithin(change.Path, array)));
            string[] all = [.. paths[row.Key].Union(arrays.Any() ? removed.Select(change => change.Path) : [])];
            return new TrackedChange(row, all)
            {
                AddedOrRemoved = Array.FindAll(all, path => _settings.ContainsKey(path) != before._settings.ContainsKey(path)),
            };
        });
    }

    /// <summary>True for the section itself, and for the settings below it.</summary>
    public static bool IsWithin(string path, string section) =>
        path.StartsWith(section, StringComparison.OrdinalIgnoreCase) && path.AsSpan(section.Length) is [] or [':', ..];

    public SettingsMap With(string path, string? value) =>
        new(new(_settings, StringComparer.OrdinalIgnoreCase) { [path] = (value, null) }) { Arrays = Arrays, Conflicts = Conflicts };
}
