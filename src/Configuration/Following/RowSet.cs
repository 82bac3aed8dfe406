using System.Collections;
using System.Collections.Immutable;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>Keys, to which the changes of a watch are applied. Not safe for concurrent use.</summary>
internal sealed class RowSet
{
    /// <summary>The log keeps this many keys, and one for every eight rows. To find more changes, all rows are compared.</summary>
    private const int MinLogged = 1_024;

    private readonly ImmutableSortedSet<Row>.Builder _rows = RowSnapshot.NoRows.ToBuilder();

    /// <summary>The keys that were changed last. It is null until the first snapshot, and identifies this set afterwards.</summary>
    private ImmutableList<string>.Builder? _log;
    private long _version;

    public RowSnapshot Snapshot() => new(_rows.ToImmutable(), _log ??= ImmutableList.CreateBuilder<string>(), _version, _log.ToImmutable());

    public void Put(Row row)
    {
        if (!_rows.Add(row))
        {
            _rows.Remove(row);
            _rows.Add(row);
        }

        Log(row.Key);
    }

    public void Remove(string key)
    {
        if (_rows.Remove(new(key, null, 0)))
        {
            Log(key);
        }
    }

    /// <param name="prefix">UTF-8, which can end within a character.</param>
    public void RemovePrefix(ReadOnlySpan<byte> prefix)
    {
        ReadOnlySpan<byte> KeyAt(int index) => Encoding.UTF8.GetBytes(_rows[index].Key);
        var first = 0;
        for (var end = _rows.Count; first < end;)
        {
            var middle = (first + end) / 2;
            (first, end) = KeyAt(middle).SequenceCompareTo(prefix) < 0 ? (middle + 1, end) : (first, middle);
        }

        while (first < _rows.Count && KeyAt(first).StartsWith(prefix))
        {
            Remove(_rows[first].Key);
        }
    }

    private void Log(string key)
    {
        _version++;
        _log?.Add(key);
        while (_log?.Count > MinLogged + (_rows.Count / 8))
        {
            _log.RemoveAt(0);
        }
    }
}

/// <summary>The rows of a <see cref="RowSet"/> at one moment, in byte order. Immutable.</summary>
/// <param name="origin">The same object for all snapshots of one set.</param>
/// <param name="version">The number of changes of that set so far.</param>
/// <param name="log">The keys of the last ones.</param>
internal sealed class RowSnapshot(ImmutableSortedSet<Row> rows, object? origin, long version, ImmutableList<string> log)
    : IReadOnlyCollection<Row>
{
    public static readonly ImmutableSortedSet<Row> NoRows =
        ImmutableSortedSet<Row>.Empty.WithComparer(Comparer<Row>.Create((one, other) => ByteOrder.Instance.Compare(one.Key, other.Key)));

    public static readonly RowSnapshot Empty = new(NoRows, null, 0, []);

    private readonly object? _origin = origin;
    private readonly long _version = version;

    public int Count => rows.Count;

    /// <summary>The keys that differ from any other snapshot, in byte order. Null stands for a missing row.</summary>
    public IEnumerable<(Row? Old, Row? New)> ChangesSince(RowSnapshot before)
    {
        var count = _version - before._version;
        var pairs = _origin == before._origin && count >= 0 && count <= log.Count
            ? log.GetRange(log.Count - (int)count, (int)count).Distinct().Order(ByteOrder.Instance)
                .Select(key => (before.Find(key), Find(key)))
            : PairAll(before);
        return pairs.Where(pair => pair is ({ } old, { } row) ? !row.TryShare(old) : pair is not (null, null));
    }

    public IEnumerator<Row> GetEnumerator() => rows.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private Row? Find(string key) => rows.TryGetValue(new(key, null, 0), out var row) ? row : null;

    private IEnumerable<(Row?, Row?)> PairAll(RowSnapshot before)
    {
        static Row? Next(IEnumerator<Row> all) => all.MoveNext() ? all.Current : null;
        using IEnumerator<Row> earlier = before.GetEnumerator(), later = GetEnumerator();
        for (Row? old = Next(earlier), row = Next(later); (old ?? row) is not null;)
        {
            var order = old is null ? 1 : row is null ? -1 : NoRows.KeyComparer.Compare(old, row);
            yield return (order <= 0 ? old : null, order >= 0 ? row : null);
            (old, row) = (order <= 0 ? Next(earlier) : old, order >= 0 ? Next(later) : row);
        }
    }
}
