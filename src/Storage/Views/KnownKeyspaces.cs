using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// The last few keyspaces that were looked up in one View. A read with credentials needs three lookups before its key, each as costly as the key's. A View never
/// changes, so nothing here gets old. Safe for concurrent use: a slot is replaced as a whole, and a lost write costs one more lookup.
/// </summary>
internal struct KnownKeyspaces
{
    private const int Slots = 8;

    private Row<KeyspaceState?> _states;
    private Row<Named?> _names;

    // 0, the id of the catalog, for a free slot.
    private Row<uint> _existing;

    private sealed record Named(KeyspaceName Name, KeyspaceInfo? Keyspace);

    [InlineArray(Slots)]
    private struct Row<T>
    {
        private T _first;
    }

    public readonly KeyspaceState? Find(KeyspaceId id) => _states[SlotOf(id)] is { } state && state.Id == id ? state : null;

    /// <returns>Its argument.</returns>
    public KeyspaceState? Add(KeyspaceState? state) => state is null ? null : _states[SlotOf(state.Id)] = state;

    /// <summary>True if it is known that the View has a state of the keyspace.</summary>
    public readonly bool Has(KeyspaceId id) => id != KeyspaceId.Catalog && _existing[SlotOf(id)] == id.Value;

    public void Add(KeyspaceId existing) => _existing[SlotOf(existing)] = existing.Value;

    /// <param name="keyspace">Null if it is known that there is none.</param>
    public readonly bool TryFind(KeyspaceName name, out KeyspaceInfo? keyspace)
    {
        var named = _names[SlotOf(name)];
        keyspace = named?.Keyspace;
        return named?.Name == name;
    }

    /// <returns>The keyspace.</returns>
    public KeyspaceInfo? Add(KeyspaceName name, KeyspaceInfo? keyspace) => (_names[SlotOf(name)] = new(name, keyspace)).Keyspace;

    private static int SlotOf(KeyspaceId id) => (int)(id.Value % Slots);

    private static int SlotOf(KeyspaceName name) => name.GetHashCode() & (Slots - 1);
}
