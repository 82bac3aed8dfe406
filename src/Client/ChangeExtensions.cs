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
}
