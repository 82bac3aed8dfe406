using System.Collections.Concurrent;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>The latest change of one key of settings or flags.</summary>
/// <param name="names">A read of any of these settings or flags is a use of the key.</param>
internal sealed class TrackedChange(Row row, string[] names)
{
    private volatile bool _isUsed;

    public Row Row => row;

    public string[] Names => names;

    /// <summary>The settings that it has added or removed. An application notices them also when it lists their section.</summary>
    public string[] AddedOrRemoved { get; init; } = [];

    /// <summary>Finds when a flag next changes by itself. Null unless the change has given it a new schedule.</summary>
    public Func<DateTimeOffset?>? FindDue { get; init; }

    public bool IsUsed => _isUsed;

    public void MarkUsed()
    {
        // A write for each read would make the cores contend.
        if (!_isUsed)
        {
            _isUsed = true;
        }
    }
}

/// <summary>
/// The changes of a staged keyspace that a running application has got, and whether it has read them since. The follower makes one
/// change at a time; reads and reports can come from any thread.
/// </summary>
internal sealed class UnusedChanges
{
    /// <summary>Beyond this number, the oldest changes count as used.</summary>
    private const int MaxChanges = 1_000;

    /// <summary>The changes by the names of their settings or flags.</summary>
    private readonly ConcurrentDictionary<string, TrackedChange[]> _byName = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The changes by the sections in which they add or remove a setting, at any depth.</summary>
    private readonly ConcurrentDictionary<string, TrackedChange[]> _bySection = new(StringComparer.OrdinalIgnoreCase);

    private volatile TrackedChange[] _changes = [];

    /// <summary>The same array, but null while all changes are used, so that a read then costs only this check.</summary>
    private TrackedChange[]? _unread;

    /// <summary>The state that was applied last. The first state is not a change.</summary>
    private KeyspaceState? _applied;

    private volatile CountedReads? _counted;

    /// <summary>The reads of one thread, which are not yet known to be uses.</summary>
    private sealed record CountedReads(int Thread, Dictionary<TrackedChange, int> Counts, int Increment);

    /// <summary>To be called before the application can read the state, or a read in between would be missed.</summary>
    /// <param name="describe">Gets the rows that have changed. Those that it leaves out count as used.</param>
    public void OnApplying(KeyspaceState state, Func<Row[], IEnumerable<TrackedChange>> describe)
    {
        var (before, after) = (_applied ?? state, _applied = state);
        var rows = state.IsTested ? after.Rows.ChangesSince(before.Rows).ToList() : [];
        Row[] changed = [.. rows.Select(row => row.New).OfType<Row>().Where(row => row.Revision > before.Revision)];
        var outdated = rows.Where(row => row.Old?.Revision != row.New?.Revision).Select(row => row.Old?.Key).ToHashSet();
        var earlier = _changes.Where(change =>
            state.IsTested && (!change.IsUsed || change.FindDue is not null) && !outdated.Contains(change.Row.Key));
        TrackedChange[] next = [.. (changed.Length > 0 ? describe(changed) : []).Concat(earlier).Take(MaxChanges)];
        Index(next.Except(_changes), (all, change) => [.. all, change]);
        Index(_changes.Except(next), (all, change) => Array.FindAll(all, other => other != change));
        _changes = next;
        Volatile.Write(ref _unread, Array.TrueForAll(next, IsRead) ? null : next);
    }

    private static bool IsRead(TrackedChange change) => change.IsUsed || change.Names.Length == 0;

    private void Index(IEnumerable<TrackedChange> changes, Func<TrackedChange[], TrackedChange, TrackedChange[]> edit)
    {
        foreach (var change in changes)
        {
            var sections = change.AddedOrRemoved.SelectMany(SettingsMap.SectionsOf).Distinct(StringComparer.OrdinalIgnoreCase);
            foreach (var (index, name) in change.Names.Select(name => (_byName, name)).Concat(sections.Select(name => (_bySection, name))))
            {
                if ((index[name] = edit(index.GetValueOrDefault(name, []), change)) is [])
                {
                    index.TryRemove(name, out _);
                }
            }
        }
    }

    /// <summary>Notifies the application of a change. Its reads in that call are uses, except for those that nothing has asked for.</summary>
    /// <param name="repeatIdleReads">Makes these reads again.</param>
    public void Reload(Action notify, Action repeatIdleReads)
    {
        var counted = _counted = new(Environment.CurrentManagedThreadId, [], 1);
        try
        {
            notify();
            if (counted.Counts.Count > 0)
            {
                _counted = counted with { Increment = -1 };
                repeatIdleReads();
            }
        }
        finally
        {
            _counted = null;
            foreach (var (change, _) in counted.Counts.Where(pair => pair.Value > 0))
            {
                change.MarkUsed();
            }
        }
    }

    /// <summary>On the path of each read of a setting, and of each evaluation of a flag.</summary>
    public void OnRead(string name)
    {
        if (Volatile.Read(ref _unread) is not null && _byName.TryGetValue(name, out var changes))
        {
            foreach (var change in changes)
            {
                OnRead(change);
            }
        }
    }

    /// <param name="section">Whose children the application has listed; null for the root.</param>
    public void OnListed(string? section)
    {
        foreach (var change in section is null ? _changes : _bySection.GetValueOrDefault(section, []))
        {
            if (!change.IsUsed && change.AddedOrRemoved.Length > 0)
            {
                OnRead(change);
            }
        }
    }

    private void OnRead(TrackedChange change)
    {
        if (_counted is { } counted && counted.Thread == Environment.CurrentManagedThreadId)
        {
            counted.Counts[change] = counted.Counts.GetValueOrDefault(change) + counted.Increment;
        }
        else
        {
            change.MarkUsed();
        }
    }

    /// <summary>Each enumeration has the reads up to that moment.</summary>
    public IEnumerable<UnusedChange> List()
    {
        if (Volatile.Read(ref _unread) is { } unread && Array.TrueForAll(unread, IsRead))
        {
            Interlocked.CompareExchange(ref _unread, null, unread);
        }

        foreach (var change in _changes)
        {
            var dueAt = change.FindDue?.Invoke()?.ToUnixTimeMilliseconds() ?? 0;
            if (dueAt > 0 || !change.IsUsed)
            {
                yield return new(change.Row.Key, change.Row.Revision, dueAt);
            }
        }
    }
}
