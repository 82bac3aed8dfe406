using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Prefixes that were deleted with all their keys. A key looks up its own beginnings, however many prefixes there are.</summary>
internal sealed class DeletedPrefixes
{
    private readonly Dictionary<Key, Revision> _deletedAt = [];

    /// <summary>Lengths that they have, the shortest first.</summary>
    private readonly SortedSet<int> _lengths = [];

    public IReadOnlyCollection<Key> Prefixes => _deletedAt.Keys;

    /// <summary>Adds a deletion. The newest of a prefix comes first, and is the one that counts.</summary>
    public void Add(Key prefix, Revision at)
    {
        if (_deletedAt.TryAdd(prefix, at))
        {
            _lengths.Add(prefix.Span.Length);
        }
    }

    /// <summary>When a key, or all keys with a prefix, were last deleted by one of these; null where none covers them.</summary>
    public Revision? Find(Key key)
    {
        Revision? last = null;
        foreach (var length in _lengths)
        {
            if (length > key.Span.Length)
            {
                break;
            }

            if (_deletedAt.TryGetValue(length == key.Span.Length ? key : Key.From(key.Span[..length]), out var at) && (last is null || at > last))
            {
                last = at;
            }
        }

        return last;
    }

    /// <summary>Those of some keys in order that begin with a prefix.</summary>
    public static IEnumerable<Key> Covered(Key[] sorted, Key prefix)
    {
        var first = Array.BinarySearch(sorted, prefix);
        for (var i = first < 0 ? ~first : first; i < sorted.Length && sorted[i].Span.StartsWith(prefix.Span); i++)
        {
            yield return sorted[i];
        }
    }
}
