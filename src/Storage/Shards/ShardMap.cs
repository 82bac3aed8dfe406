using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>What the shard table of a region means for one of its nodes. Immutable.</summary>
internal sealed class ShardMap
{
    private readonly bool[] _current;
    private readonly bool[] _next;

    public ShardMap(ShardTable table, NodeId node, Revision revision)
    {
        (Table, Node, Revision) = (table, node, revision);
        (_current, _next) = (SlotsOf(table.Current, node), SlotsOf(table.Next ?? table.Current, node));
    }

    public ShardTable Table { get; }

    public NodeId Node { get; }

    /// <summary>Of the table's row; none if there is no row.</summary>
    public Revision Revision { get; }

    /// <summary>True if the node has not applied that row yet: see <see cref="EarlyTable"/>.</summary>
    public bool IsEarly { get; init; }

    /// <summary>Why the row cannot be read; null if it can. The node keeps every new value then, and leaves its other rows as they are.</summary>
    public string? Problem { get; private init; }

    /// <summary>True if the node keeps all values of all keyspaces.</summary>
    public bool KeepsAll => Table.Current.ShardCount == 0 || Table.Next?.ShardCount == 0;

    /// <summary>False on an edge, and in a cache-only region.</summary>
    public bool KeepsSome => KeepsAll || _current.Contains(true) || _next.Contains(true);

    /// <summary>The table of a region in a View. A store that does not hold <see cref="ShardTable.Keyspace"/> has none.</summary>
    /// <param name="known">Returned if it was made from the same row.</param>
    public static ShardMap Read(View view, RegionName region, NodeId node, ShardMap? known = null)
    {
        if (view.FindKeyspace(ShardTable.Keyspace) is { } keyspace && view.Progress.Subscription.Includes(ShardTable.Keyspace))
        {
            using var row = view.Get(keyspace.Id, Encoding.ASCII.GetBytes(region.Value));
            if (row.Found)
            {
                var revision = row.Row.Revision;
                return known?.Revision == revision ? known
                    : ShardTable.TryParse(row.Row.Value, out var table, out var problem) ? new(table, node, revision)
                    : new(ShardTable.None, node, revision) { Problem = problem };
            }
        }

        return known?.Revision == Revision.None ? known : new(ShardTable.None, node, Revision.None);
    }

    /// <summary>The slots whose values the node keeps in a keyspace.</summary>
    /// <param name="rollouts">The copies of a staged keyspace are sharded if it is.</param>
    public KeptSlots In(KeyspaceId keyspace, KeyspaceName name, RolloutPolicy rollouts) =>
        keyspace != KeyspaceId.Catalog && Divides(name, rollouts) ? new(keyspace, _current, _next) : default;

    /// <summary>The copies that are sharded only because their staged keyspace is, in order.</summary>
    public IEnumerable<string> InheritingIn(RolloutPolicy rollouts) => rollouts.Staged.SelectMany(staged => staged.AllNames)
        .Where(copy => KeyspaceName.TryParse(copy, out var name) && Divides(name, rollouts) && !Divides(name, RolloutPolicy.Empty))
        .Order(StringComparer.Ordinal);

    private bool Divides(KeyspaceName name, RolloutPolicy rollouts)
    {
        var origin = KeyspaceName.TryParse(rollouts.OriginOf(name.Value), out var staged) ? staged : name;
        bool IsIn(ShardLayout layout) => layout.Includes(name) || layout.Includes(origin);
        return IsIn(Table.Current) && (Table.Next is null || IsIn(Table.Next));
    }

    /// <summary>True if the node keeps the values of a slot in the sharded keyspaces too.</summary>
    public bool Keeps(int slot) => KeepsAll || _current[slot] || _next[slot];

    private static bool[] SlotsOf(ShardLayout layout, NodeId node)
    {
        var kept = new bool[Limits.SlotCount];
        for (var slot = 0; slot < kept.Length && layout is { ShardCount: > 0, IsCacheOnly: false }; slot++)
        {
            kept[slot] = layout.Owners[layout.ShardOf(new((ushort)slot))].Contains(node);
        }

        return kept;
    }
}

/// <summary>Which values of one keyspace a node keeps. The default is all of them.</summary>
internal readonly struct KeptSlots(KeyspaceId keyspace, bool[]? current, bool[] next)
{
    public bool IsAll => current is null;

    /// <summary>True if the node is to have a stub for a row with this key and value.</summary>
    public bool WantsStub(ReadOnlySpan<byte> key, int valueBytes, bool isReference) =>
        current is not null && Stub.MayReplace(key, valueBytes, isReference) && SlotId.Of(keyspace, key).Value is var slot && !current[slot] && !next[slot];
}
