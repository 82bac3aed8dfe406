using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Finds the last write of a key among entries of the audit, including the deletion of a prefix that covers it.</summary>
internal sealed class KeyWrites
{
    private readonly Dictionary<Key, Revision> _keys = [];
    private readonly Dictionary<Revision, AuditEntry> _entries = [];
    private readonly DeletedPrefixes _prefixes = new();

    /// <summary>The written keys and the deleted prefixes.</summary>
    public IEnumerable<Key> Names => _keys.Keys.Concat(_prefixes.Prefixes);

    /// <param name="entries">The newest first, and older than those that were added before.</param>
    public KeyWrites Add(IEnumerable<AuditEntry> entries)
    {
        foreach (var entry in entries)
        {
            _entries[entry.Revision] = entry;
            foreach (var (kind, key) in entry.Changes)
            {
                if (kind == ChangeKind.PrefixDeleted)
                {
                    _prefixes.Add(key, entry.Revision);
                }
                else
                {
                    _keys.TryAdd(key, entry.Revision);
                }
            }
        }

        return this;
    }

    public AuditEntry? Find(Key key)
    {
        var last = Math.Max(_keys.GetValueOrDefault(key).Value, _prefixes.Find(key)?.Value ?? 0);
        return _entries.GetValueOrDefault(new(last));
    }
}
