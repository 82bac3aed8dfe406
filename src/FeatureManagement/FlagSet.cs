using System.Collections.Concurrent;
using System.Collections.Immutable;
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
    private volatile FlagLookup _current = FlagLookup.Empty;

    /// <summary>The rows from which the lookup was made. Null if it must be made anew.</summary>
    private RowSnapshot? _rows;

    /// <summary>The version in use of each key.</summary>
    private Dictionary<string, KeyFlag> _byKey = [];

    /// <summary>The keys whose newest version is invalid, each with the row that is in use.</summary>
    private ImmutableSortedDictionary<string, (KeyFlag Newest, Row InUse)> _invalid =
        ImmutableSortedDictionary.Create<string, (KeyFlag, Row)>(ByteOrder.Instance);

    /// <summary>The number of versions in use that have filters of the application.</summary>
    private int _withFilters;

    /// <summary>Null until the application's services are built, which is after the first flags arrive.</summary>
    private RegisteredFilters? _filters;

    /// <summary>
    /// Until the filters are known: the first state, usually from the cache file, which may have the last valid versions.
    /// </summary>
    private KeyspaceState? _first;

    private string? _conflict;

    /// <summary>A read of it is not a use of a flag.</summary>
    public FlagLookup Current => _current;

    /// <summary>The last layer that has the name in any case wins; within it, the exact spelling.</summary>
    public KeyFlag? Find(string name)
    {
        if (_askedCount < MaxAsked && !_asked.ContainsKey(name) && _asked.TryAdd(name, true))
        {
            Interlocked.Increment(ref _askedCount);
        }

        // The flags are taken first, so that an evaluation of a new version always finds its change.
        var current = _current;
        _unused.OnRead(name);
        return current[name].FindFlag(name);
    }

    /// <summary>Judges the flags by the filters from now on. The newest state must be applied again afterwards.</summary>
    /// <param name="conflict">Why the application does not use these flags, or null.</param>
    public void Learn(RegisteredFilters filters, string? conflict)
    {
        (_filters, _conflict, _byKey, _rows) = (filters, conflict, [], null);
        foreach (var flag in (_first?.Rows ?? RowSnapshot.Empty).Select(Read).OfType<KeyFlag>())
        {
            _byKey[flag.Row.Key] = flag;
        }

        _first = null;
    }

    public Applied Apply(KeyspaceState state)
    {
        _first ??= _filters is null ? state : null;
        var (from, invalid) = _rows is null ? (FlagLookup.Empty, _invalid.Clear()) : (_current, _invalid);
        List<(string Key, string Name, KeyFlag? InUse)> changes = [];
        foreach (var (old, row) in state.Rows.ChangesSince(_rows ?? RowSnapshot.Empty))
        {
            var key = (row ?? old)!.Key;
            var flag = row is null ? null : Read(row);
            invalid = invalid.Remove(key);
            if (flag is { Problem: { } cause } newest)
            {
                if (cause != _invalid.GetValueOrDefault(key).Newest?.Problem)
                {
                    plan.Logger.FlagRejected(plan.Keyspace, cause);
                }

                flag = _byKey.GetValueOrDefault(key) is { Fault: null } valid ? valid : flag;
                invalid = invalid.Add(key, (newest, flag.Row));
            }

            if ((flag ?? _byKey.GetValueOrDefault(key)) is { } named)
            {
                changes.Add((key, named.Name, flag));
            }
        }

        var next =
            from.With([.. changes.GroupBy(change => change.Name, FlagNames.Comparer).Select(same => (same.Key, Replace(from, same)))]);
        _unused.OnApplying(state, rows => rows.Select(row => Track(row, next)).OfType<TrackedChange>());
        (_byKey, _withFilters) = _rows is null ? (new(changes.Count), 0) : (_byKey, _withFilters);
        foreach (var (key, _, flag) in changes)
        {
            _withFilters -= _byKey.Remove(key, out var old) && old.CustomFilters.Any() ? 1 : 0;
            _withFilters += flag is not null && _byKey.TryAdd(key, flag) && flag.CustomFilters.Any() ? 1 : 0;
        }

        (_current, _rows, _invalid) = (next, state.Rows, invalid);
        var inUse = state.Rows.Where(row => NameOf(row) is not null).Select(row => invalid.GetValueOrDefault(row.Key).InUse ?? row);
        return new(inUse, _conflict ?? invalid.Values.FirstOrDefault().Newest?.Problem)
        {
            // A filter that is not checked yet must not replace a valid version in the cache file.
            IsCached = _filters is not null || _withFilters == 0,
            Faults = FaultsOf(invalid.Values.Select(one => one.Newest)), Unused = _unused.List(),
        };
    }

    /// <summary>Applies the changes of one name, and logs the collisions that are new.</summary>
    private Namesakes Replace(FlagLookup from, IGrouping<string, (string Key, string Name, KeyFlag? InUse)> changes)
    {
        var kept = from[changes.Key].Keys.Where(flag => !changes.Any(change => change.Key == flag.Row.Key));
        KeyFlag[] keys = [.. kept, .. changes.Select(change => change.InUse).OfType<KeyFlag>()];
        Array.Sort(keys, (one, other) => ByteOrder.Instance.Compare(one.Row.Key, other.Row.Key));
        var next = new Namesakes(keys);
        foreach (var collision in next.Collisions is [] ? [] : next.Collisions.Except(_current[changes.Key].Collisions))
        {
            plan.Logger.KeyIgnored(plan.Keyspace, collision);
        }

        return next;
    }

    /// <summary>Null unless the row is the flag that its name finds. A segment is used through other flags, so it counts as used.</summary>
    private TrackedChange? Track(Row row, FlagLookup next)
    {
        if (Read(row) is not { Fault: null } flag || Segment.IsName(flag.Name) || next[flag.Name].Winner?.Row.Key != row.Key)
        {
            return null;
        }

        var isScheduled = FlagSchedule.IsNew(flag.Flag, _byKey.GetValueOrDefault(row.Key)?.Flag);
        return new(row, [flag.Name]) { FindDue = isScheduled ? () => FlagSchedule.NextChange(flag.Flag, plan.Time.GetUtcNow()) : null };
    }

    /// <summary>A flag with a foreign filter is a fault from the moment at which the application asks for it.</summary>
    private IEnumerable<ReaderFault> FaultsOf(IEnumerable<KeyFlag> invalid) => invalid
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
        if (NameOf(row) is not { } name)
        {
            return null;
        }

        var flag = Flag.Read(name, row.Text, isInApplication: true);
        return new(row, plan.LayerOf(row.Key), flag, flag.Fault?.WithoutValues);
    }

    /// <summary>Null if the key is not a flag.</summary>
    private string? NameOf(Row row) =>
        plan.LayerOf(row.Key) is >= 0 and var layer && KeyLayers.FlagNameOf(plan.Prefixes[layer], row.Key) is [_, ..] name ? name : null;

    private sealed record Parsed(KeyFlag? Flag, RegisteredFilters? Filters);
}
