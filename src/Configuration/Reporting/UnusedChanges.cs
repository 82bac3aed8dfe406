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

    private static readonly Comparer<Row> s_byKey = Comparer<Row>.Create((one, other) => ByteOrder.Instance.Compare(one.Key, other.Key));

    private volatile TrackedChange[] _changes = [];

    /// <summary>By the names of settings or flags. Null while all changes are used, so that a read then costs only this check.</summary>
    private Dictionary<string, TrackedChange[]>? _unread;

    /// <summary>Of the state that was applied last. The first state is not a change.</summary>
    private long _revision = long.MaxValue;

    private volatile CountedReads? _counted;

    /// <summary>The reads of one thread, which are not yet known to be uses.</summary>
    private sealed record CountedReads(int Thread, Dictionary<TrackedChange, int> Counts, int Increment);

    /// <summary>To be called before the application can read the state, or a read in between would be missed.</summary>
    /// <param name="describe">Gets the rows that have changed. Those that it leaves out count as used.</param>
    public void OnApplying(KeyspaceState state, Func<Row[], IEnumerable<TrackedChange>> describe)
    {
        var changed = state.IsTested ? Array.FindAll(state.Rows, row => row.Revision > _revision) : [];
        _revision = state.Revision;
        bool IsLatest(Row row) => Array.BinarySearch(state.Rows, row, s_byKey) is >= 0 and var i && state.Rows[i].Revision == row.Revision;
        var earlier = _changes.Where(change => state.IsTested && (!change.IsUsed || change.FindDue is not null) && IsLatest(change.Row));
        _changes = [.. (changed.Length > 0 ? describe(changed) : []).Concat(earlier).Take(MaxChanges)];

        var unread = _changes.Where(change => !change.IsUsed).SelectMany(change => change.Names, (change, name) => (change, name))
            .GroupBy(one => one.name, one => one.change, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(all => all.Key, all => all.ToArray(), StringComparer.OrdinalIgnoreCase);
        Volatile.Write(ref _unread, unread.Count > 0 ? unread : null);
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
        if (Volatile.Read(ref _unread) is { } unread && unread.TryGetValue(name, out var changes))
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
        foreach (var change in _changes)
        {
            if (!change.IsUsed && change.AddedOrRemoved.Any(path => section is null || SettingsMap.IsWithin(path, section)))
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
        if (Volatile.Read(ref _unread) is { } unread && unread.Values.All(changes => Array.TrueForAll(changes, change => change.IsUsed)))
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
