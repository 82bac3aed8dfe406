using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Keeps a copy of keys up to date with the events of a watch.</summary>
public static class ChangeExtensions
{
    /// <summary>Applies changes to a map, in their order. A prefix delete visits all keys of the map.</summary>
    public static void ApplyTo(this IReadOnlyList<Change> changes, IDictionary<Key, Entry> map)
    {
        ArgumentNullException.ThrowIfNull(changes);
        ArgumentNullException.ThrowIfNull(map);
        foreach (var change in changes)
        {
            switch (change)
            {
                case Change.Put put:
                    map[put.Key] = put.Entry;
                    break;
                case Change.Deleted deleted:
                    map.Remove(deleted.Key);
                    break;
                case Change.PrefixDeleted deleted:
                    foreach (var key in map.Keys.Where(key => key.Span.StartsWith(deleted.Prefix.Span)).ToList())
                    {
                        map.Remove(key);
                    }

                    break;
            }
        }
    }

    internal static IReadOnlyList<Change> ChangesOf(this WatchEvent happened) =>
        (happened as WatchEvent.Changed)?.Changes ?? (happened as WatchEvent.Loading)?.Changes ?? [];

    /// <summary>Throws <see cref="QuicksilverException"/> for an event that ends its watch.</summary>
    internal static void ThrowIfLast(this WatchEvent happened, KeyspaceName keyspace)
    {
        if (happened is WatchEvent.TooOld or WatchEvent.KeyspaceDeleted)
        {
            var status = happened is WatchEvent.TooOld ? ReadStatus.TooOld : ReadStatus.KeyspaceDeleted;
            throw ReadErrorMapper.ToException(status, default, null, keyspace.Value);
        }
    }
}
