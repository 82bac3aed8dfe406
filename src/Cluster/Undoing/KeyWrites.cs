using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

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

    /// <summary>As <see cref="Add"/>. It reads all keys of a bulk transaction, and remembers only the wanted ones.</summary>
    /// <param name="filter">See <see cref="AuditKeys.ReadAsync"/>.</param>
    public async Task AddAsync(
        ICatalog catalog, AuditFilter filter, IEnumerable<AuditEntry> entries, Func<Key, bool> isWanted, CancellationToken cancellation)
    {
        foreach (var entry in entries)
        {
            var changes = await AuditKeys.ReadAsync(catalog, filter, entry, cancellation)
                .Where(one => one.Kind == ChangeKind.PrefixDeleted || (isWanted(one.Key) && !_keys.ContainsKey(one.Key)))
                .ToListAsync(cancellation).ConfigureAwait(false);
            Add(changes.Count == 0 ? [] : [entry with { Changes = changes }]);
        }
    }

    public AuditEntry? Find(Key key)
    {
        var last = Math.Max(_keys.GetValueOrDefault(key).Value, _prefixes.Find(key)?.Value ?? 0);
        return _entries.GetValueOrDefault(new(last));
    }
}
