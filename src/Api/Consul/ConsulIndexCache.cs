using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// How far this node has checked the change log for each index that clients hold. An index then stays valid at any age, also
/// after the log is truncated, and no query reads the log from the start again. An evicted entry costs a longer check or a new
/// index, never a change. Safe for concurrent use.
/// </summary>
/// <param name="maxEntries">Of each of its two generations.</param>
internal sealed class ConsulIndexCache(int maxEntries = 50_000)
{
    private readonly Lock _gate = new();
    private Dictionary<(Subject, Revision), Revision> _young = [];
    private Dictionary<(Subject, Revision), Revision> _old = [];

    /// <summary>Some keys of one keyspace in one history.</summary>
    /// <param name="Scope">The <see cref="ConsulScope.Id"/>.</param>
    public readonly record struct Subject(UInt128 Scope, KeyspaceId Keyspace, HistoryId History, LogId Log);

    /// <summary>Invariant: none of the keys changed after <paramref name="seen"/>, up to and with the result.</summary>
    public Revision UnchangedUntil(Subject subject, Revision seen) => Raise((subject, seen), seen);

    public void NoteUnchanged(Subject subject, Revision seen, Revision until) => Raise((subject, seen), until);

    /// <summary>The revision of the last index that a query without an index got; <paramref name="now"/> if there is none.</summary>
    public Revision LastOffered(Subject subject, Revision now) =>
        Raise((subject, Revision.None), Revision.None) is var last && last != Revision.None ? last : now;

    public void NoteOffered(Subject subject, Revision revision) => Raise((subject, Revision.None), revision);

    /// <summary>Returns the entry, after it is raised to <paramref name="least"/> and marked as used.</summary>
    private Revision Raise((Subject, Revision) key, Revision least)
    {
        lock (_gate)
        {
            if (!_young.TryGetValue(key, out var known))
            {
                _old.TryGetValue(key, out known);
                if (_young.Count >= maxEntries)
                {
                    (_old, _young) = (_young, []);
                }
            }

            return _young[key] = known > least ? known : least;
        }
    }
}
