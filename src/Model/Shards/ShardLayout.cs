using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Which nodes of a region keep which values. A shard is the same range of slots in every sharded keyspace. Immutable.</summary>
/// <param name="keyspaces">The sharded keyspaces. The catalog and <c>quicksilver.*</c> never are, whatever the patterns say.</param>
/// <param name="owners">For each shard, the nodes that have a copy of it.</param>
/// <param name="isCacheOnly">True if owners keep stubs too, and their caches are shared by the region.</param>
internal sealed class ShardLayout(Subscription keyspaces, IReadOnlyList<IReadOnlyList<NodeId>> owners, bool isCacheOnly = false)
{
    /// <summary>Every node keeps every value.</summary>
    public static readonly ShardLayout Unsharded = new(Subscription.None, []);

    public Subscription Keyspaces => keyspaces;

    public IReadOnlyList<IReadOnlyList<NodeId>> Owners => owners;

    public bool IsCacheOnly => isCacheOnly;

    /// <summary>0 for <see cref="Unsharded"/>.</summary>
    public int ShardCount => owners.Count;

    /// <summary>All owners, by name.</summary>
    public IEnumerable<NodeId> Nodes => field ??= [.. owners.SelectMany(copies => copies).Distinct().OrderBy(node => node.Value, StringComparer.Ordinal)];

    public bool Includes(KeyspaceName keyspace) =>
        ShardCount > 0 && !keyspace.Value.StartsWith("quicksilver.", StringComparison.Ordinal) && keyspaces.Includes(keyspace);

    /// <summary>The same as <see cref="ShardId.Of"/>.</summary>
    public int ShardOf(SlotId slot) => slot.Value * ShardCount / Limits.SlotCount;

    public IEnumerable<int> ShardsOf(NodeId node) => Enumerable.Range(0, ShardCount).Where(shard => owners[shard].Contains(node));
}
