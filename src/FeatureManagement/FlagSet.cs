using System.Collections.Concurrent;
using Quicksilver.Configuration;
using Quicksilver.Core;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// The flags of a keyspace at one revision. An invalid flag keeps its last valid version, and does not hold up the others.
/// The follower makes one change at a time; reads can come from any thread.
/// </summary>
internal sealed class FlagSet(SourcePlan plan)
{
    /// <summary>An application that asks for more names counts as one that uses every flag.</summary>
    private const int MaxAsked = 10_000;

    private readonly ConcurrentDictionary<string, bool> _asked = new(FlagNames.Comparer);
    private readonly UnusedChanges _unused = new();
    private int _askedCount;
    private volatile Lookup _current = new([], []);
    private Dictionary<string, KeyFlag> _byKey = [];

    /// <summary>What was logged, so that it is not logged with every revision.</summary>
    private HashSet<string> _reported = [];

    /// <summary>Null until the application's services are built, which is after the first flags arrive.</summary>
    private RegisteredFilters? _filters;

    /// <summary>
    /// Until the filters are known: the first state, usually from the cache file, which may have the last valid versions.
    /// </summary>
    private KeyspaceState? _first;

    private string? _conflict;

    /// <summary>One for each name, whatever its case.</summary>
    public IEnumerable<KeyFlag> All => _current.ByName.Values;

    /// <summary>By their exact names, each from the last layer that has it.</summary>
    public Dictionary<string, KeyFlag> Segments => _current.Segments;

    /// <summary>The attributes by which any flag draws.</summary>
    public string[] DrawnBy => _current.DrawnBy;

    /// <summary>The flags that have a <see cref="FlagRules.Split"/>.</summary>
    public Flag[] WithSplit => _current.WithSplit;

    public bool HasValid(string name) => _current.ByName.GetValueOrDefault(name) is { Fault: null };

    /// <summary>The last layer that has the name in any case wins; within it, the exact spelling.</summary>
    public KeyFlag? Find(string name)
    {
        if (_askedCount < MaxAsked && !_asked.ContainsKey(name) && _asked.TryAdd(name, true))
        {
            Interlocked.Increment(ref _askedCount);
        }

        // The flags are taken first, so that an evaluation of a new version always finds its change.
        var (byName, bySpelling) = _current;
        _unused.OnRead(name);
        var winner = byName.GetValueOrDefault(name);
        return bySpelling.GetValueOrDefault(name) is { } exact && exact.Layer == winner!.Layer ? exact : winner;
    }

    /// <summary>Judges the flags by the filters from now on. The newest state must be applied again afterwards.</summary>
    /// <param name="conflict">Why the application does not use these flags, or null.</param>
    public void Learn(RegisteredFilters filters, string? conflict)
    {
        (_filters, _conflict, _byKey) = (filters, conflict, []);
        foreach (var flag in (_first?.Rows ?? []).Select(Read).OfType<KeyFlag>())
        {
            _byKey[flag.Row.Key] = flag;
        }

        _first = null;
    }

    public Applied Apply(KeyspaceState state)
    {
        _first ??= _filters is null ? state : null;
        var byKey = new Dictionary<string, KeyFlag>(state.Rows.Length);
        var next = new Lookup(new(state.Rows.Length, FlagNames.Comparer), []);
        var reported = new HashSet<string>();
        bool IsNew(string cause) => reported.Add(cause) && !_reported.Contains(cause);
        var problem = _conflict;
        var invalid = new List<KeyFlag>();
        foreach (var newest in state.Rows.Select(Read).OfType<KeyFlag>())
        {
            var flag = newest;
            if (newest.Problem is { } cause)
            {
                problem ??= cause;
                invalid.Add(newest);
                if (IsNew(cause))
                {
                    plan.Logger.FlagRejected(plan.Keyspace, cause);
                }

                flag = _byKey.GetValueOrDefault(flag.Row.Key) is { Fault: null } valid ? valid : flag;
            }

            byKey[flag.Row.Key] = flag;
            if (next.Add(flag) is { } collision && IsNew(collision))
            {
                plan.Logger.KeyIgnored(plan.Keyspace, collision);
            }
        }

        next.FindDraws();
        _unused.OnApplying(state, rows => rows.Select(row => Track(row, next)).OfType<TrackedChange>());
        (_current, _byKey, _reported) = (next, byKey, reported);

        // A filter that is not checked yet must not replace a valid version in the cache file.
        var isChecked = _filters is not null || !byKey.Values.Any(flag => flag.CustomFilters.Any());
        return new([.. byKey.Values.Select(flag => flag.Row)], problem)
        {
            IsCached = isChecked, Faults = FaultsOf(invalid), Unused = _unused.List(),
        };
    }

    /// <summary>Null unless the row is the flag that its name finds. A segment is used through other flags, so it counts as used.</summary>
    private TrackedChange? Track(Row row, Lookup next)
    {
        if (Read(row) is not { Fault: null } flag || Segment.IsName(flag.Name) || next.ByName.GetValueOrDefault(flag.Name)?.Row != row)
        {
            return null;
        }

        var isScheduled = FlagSchedule.IsNew(flag.Flag, _byKey.GetValueOrDefault(row.Key)?.Flag);
        return new(row, [flag.Name]) { FindDue = isScheduled ? () => FlagSchedule.NextChange(flag.Flag, plan.Time.GetUtcNow()) : null };
    }

    /// <summary>A flag with a foreign filter is a fault from the moment at which the application asks for it.</summary>
    private IEnumerable<ReaderFault> FaultsOf(List<KeyFlag> invalid) => invalid
        .Where(flag => !flag.IsForeign || Volatile.Read(ref _askedCount) >= MaxAsked || _asked.ContainsKey(flag.Name))
        .OrderByDescending(flag => flag.Row.Revision).Select(flag => new ReaderFault($"key {flag.Row.Key}", flag.Problem!))
        .Concat(_conflict is { } conflict ? [new(null, conflict)] : []);

    /// <summary>Parses a row once, and checks its filters once. Null if the key is not a flag.</summary>
    private KeyFlag? Read(Row row)
    {
        if (row.Parsed is not Parsed parsed || parsed.Filters != _filters)
        {
            var flag = row.Parsed is Parsed earlier ? earlier.Flag : Parse(row);
            var fault = flag?.CustomFilters.Select(filter => _filters?.FindFault(filter)).FirstOrDefault(found => found is not null);
            var isForeign = fault is not null
                && flag!.CustomFilters.All(one => _filters!.IsForeign(one) || _filters.FindFault(one) is null);
            row.Parsed = parsed = new(fault is null ? flag : flag! with { Fault = fault, IsForeign = isForeign }, _filters);
        }

        return parsed.Flag;
    }

    private KeyFlag? Parse(Row row)
    {
        var layer = plan.LayerOf(row.Key);
        if (layer < 0 || KeyLayers.FlagNameOf(plan.Prefixes[layer], row.Key) is not { Length: > 0 } name)
        {
            return null;
        }

        var flag = Flag.Read(name, row.Text, isInApplication: true);
        return new(row, layer, flag, flag.Fault?.WithoutValues);
    }

    private sealed record Parsed(KeyFlag? Flag, RegisteredFilters? Filters);

    /// <param name="BySpelling">Only flags whose name another one has in another case.</param>
    private sealed record Lookup(Dictionary<string, KeyFlag> ByName, Dictionary<string, KeyFlag> BySpelling)
    {
        public Dictionary<string, KeyFlag> Segments { get; } = [];

        public string[] DrawnBy { get; private set; } = [];

        public Flag[] WithSplit { get; private set; } = [];

        /// <summary>After the last <see cref="Add"/>.</summary>
        public void FindDraws()
        {
            var inUse = ByName.Values.Concat(BySpelling.Values.Where(exact => exact.Layer == ByName[exact.Name].Layer));
            Flag[] drawing = [.. inUse.Select(one => one.Flag).Where(flag => flag.Rules?.DrawnBy.Length > 0).Distinct()];
            DrawnBy = [.. drawing.SelectMany(flag => flag.Rules!.DrawnBy).Distinct()];
            WithSplit = Array.FindAll(drawing, flag => flag.Rules!.Split is not null);
        }

        /// <summary>In byte order. Returns a warning if another key of the same layer has the name.</summary>
        public string? Add(KeyFlag flag)
        {
            if (Segment.IsName(flag.Name) && !(Segments.GetValueOrDefault(flag.Name)?.Layer > flag.Layer))
            {
                Segments[flag.Name] = flag;
            }

            if (flag.Flag.IsSegment)
            {
                return null;
            }

            var other = ByName.GetValueOrDefault(flag.Name);

            // A valid flag wins over an invalid one of any layer.
            if (other is null || (flag.Fault is null, flag.Layer).CompareTo((other.Fault is null, other.Layer)) >= 0)
            {
                ByName[flag.Name] = flag;
            }

            if (other?.Layer != flag.Layer)
            {
                return null;
            }

            BySpelling[other.Name] = other;
            BySpelling[flag.Name] = flag;
            return $"key '{other.Row.Key}' names the same flag as key '{flag.Row.Key}', which wins unless the other spelling is asked for. Delete one.";
        }
    }
}
