using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The copies of a staged keyspace in one View.</summary>
internal sealed class StoredCopies(View view, ILogClock clock) : IStagedCopies
{
    private readonly Dictionary<string, KeyspaceId> _ids = [];

    public IReadOnlyList<Key> Compare(string one, string other, int maxCount)
    {
        var (difference, keys) = (Between(one, other), new List<Key>());
        while (keys.Count < maxCount && !difference.IsAtEnd)
        {
            keys.AddRange(difference.Read(Math.Min(maxCount - keys.Count, Limits.MaxMutations)).Select(mutation => mutation.Key));
        }

        return keys;
    }

    public bool Differs(string one, string other, Key key) => Between(one, other).Has(key);

    public ulong HashOf(string copy, Key key)
    {
        using var found = view.Get(IdOf(copy), key.Span);
        return !found.Found ? ContentHash.Absent
            : found.Row.IsReference ? ContentHash.Of(ValueReference.Read(found.Row.Value), found.Row.Metadata)
            : ContentHash.Of(found.Row.Value, found.Row.Metadata);
    }

    /// <summary>0 if the key is absent.</summary>
    public long RevisionOf(string copy, Key key)
    {
        using var found = view.Get(IdOf(copy), key.Span);
        return found.Found ? found.Row.Revision.Value : 0;
    }

    public long SizeOf(string copy) => SnapshotSelection.BytesOf(view, IdOf(copy));

    public bool IsLoading(string copy)
    {
        using var marks = view.OpenRows(IdOf(copy), LoadMarks.Prefix, default, default);
        return marks.Seek(LoadMarks.Prefix);
    }

    private KeyspaceDifference Between(string one, string other) =>
        new(view, IdOf(one), IdOf(other)) { Clock = clock, IgnoresMarks = true };

    private KeyspaceId IdOf(string copy) => _ids.TryGetValue(copy, out var id)
        ? id
        : _ids[copy] = view.FindKeyspace(KeyspaceName.Parse(copy))?.Id
            ?? throw new RolloutStalledException($"keyspace '{copy}' does not exist");
}
