using System.Collections.Immutable;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>One revision of a <see cref="SimulatedHub"/>.</summary>
/// <param name="Keyspace">The copy that the name stands for; null while it is deleted.</param>
internal sealed record HubState(KeyspaceId? Keyspace, ImmutableSortedDictionary<Key, Entry> Rows, Change[] Changes)
{
    /// <summary>True if a watch gets the changes only in pages.</summary>
    public bool IsBulk { get; init; }

    public bool IsDenied { get; init; }
}

/// <summary>The log of one keyspace in each of its histories. Each put has a value of its own.</summary>
internal sealed class SimulatedHub(Random random)
{
    public static readonly ClusterUuid Cluster = new(1, 2);

    private static readonly HistoryId s_first = new(3, 4);
    private static readonly HubState s_created = new(new(1), ImmutableSortedDictionary<Key, Entry>.Empty, []);

    private readonly Dictionary<HistoryId, List<HubState>> _logs = new() { [s_first] = [s_created with { Keyspace = null }, s_created] };
    private HistoryId _history = s_first;
    private uint _lastKeyspace = 1;
    private int _puts;

    public LogPosition Position => new(LogId.Main, _history, new(_logs[_history].Count - 1));

    public HubState Now => this[Position];

    public HubState this[LogPosition at] => _logs[at.History][(int)at.Revision.Value];

    /// <summary>A write without keys stands for one in another keyspace.</summary>
    public void Write(int keys, bool deletesPrefix = false, bool isBulk = false)
    {
        Change[] changes = Now.Keyspace is null ? [] :
        [
            .. deletesPrefix ? [new Change.PrefixDeleted($"{random.Next(3)}/")] : (Change[])[],
            .. Enumerable.Range(0, keys).Select(_ => $"{random.Next(3)}/{random.Next(5)}").Distinct().Order(StringComparer.Ordinal)
                .Select(key => random.Next(5) == 0 ? new Change.Deleted(key) : (Change)TestRows.Put(key, $"{++_puts}", Position.Revision.Next.Value)),
        ];
        var rows = Now.Rows.ToBuilder();
        changes.ApplyTo(rows);
        _logs[_history].Add(Now with { Rows = rows.ToImmutable(), Changes = changes, IsBulk = isBulk && changes.Length > 1 });
    }

    public void SetKeyspace(bool exists) =>
        _logs[_history].Add(s_created with { Keyspace = exists ? new(++_lastKeyspace) : null, IsDenied = Now.IsDenied });

    public void SetRights(bool isDenied) => _logs[_history].Add(Now with { Changes = [], IsBulk = false, IsDenied = isDenied });

    public void Restore()
    {
        var backup = _logs[_history][..random.Next(2, _logs[_history].Count + 1)];
        _history = _history.Restored(DateTimeOffset.UnixEpoch.AddYears(50), random: 1);
        _logs[_history] = backup;
    }
}
