using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>What the step from one layout to another means for each node.</summary>
internal sealed record ShardChange(ShardLayout From, ShardLayout To)
{
    /// <summary>True if both layouts mean the same. The order of a shard's owners does not count.</summary>
    public bool IsNone => From.ShardCount == To.ShardCount && From.IsCacheOnly == To.IsCacheOnly && From.Keyspaces.Equals(To.Keyspaces)
        && From.Owners.Zip(To.Owners).All(pair => pair.First.ToHashSet().SetEquals(pair.Second));

    /// <summary>True if a keyspace may stop being sharded, so that every node of the region fetches its values.</summary>
    public bool Unshards => From.ShardCount > 0 && !To.Keyspaces.Covers(From.Keyspaces);

    /// <summary>The owners without which the change cannot be completed. At the first sharding that is all: they must show that they have their values.</summary>
    public IEnumerable<NodeId> Needed => To.Nodes.Where(node => !To.IsCacheOnly && (From.ShardCount == 0 || Gained(node) > 0 || IsLeftAlone(node)));

    /// <summary>The part of the sharded values that a node has to fetch, 0 to 1.</summary>
    public double Gained(NodeId node) =>
        Enumerable.Range(0, Limits.SlotCount).Count(slot => Keeps(To, node, slot) && !Keeps(From, node, slot)) / (double)Limits.SlotCount;

    /// <summary>True if the node becomes the only owner of something that another one drops.</summary>
    private bool IsLeftAlone(NodeId node) => Enumerable.Range(0, Limits.SlotCount).Any(slot => OwnersOf(To, slot) is [var only] && only == node && OwnersOf(From, slot).Count > 1);

    private static bool Keeps(ShardLayout layout, NodeId node, int slot) => layout.ShardCount == 0 || (!layout.IsCacheOnly && OwnersOf(layout, slot).Contains(node));

    private static IReadOnlyList<NodeId> OwnersOf(ShardLayout layout, int slot) => layout.Owners[layout.ShardOf(new((ushort)slot))];

    /// <summary>Of a sharded layout.</summary>
    public static int CopiesOf(ShardLayout layout) => layout.Owners.Min(owners => owners.Count);

    /// <summary>A layout for people: <c>32 shards of all keyspaces, 2 copies on eu-0, eu-1</c>.</summary>
    public static string Describe(ShardLayout layout) => layout.ShardCount == 0
        ? "a full copy on every node"
        : $"{layout.ShardCount} {(layout.ShardCount == 1 ? "shard" : "shards")} of {layout.Keyspaces}, {CopiesOf(layout)} {(layout.IsCacheOnly ? "cached " : "")}"
            + $"{(CopiesOf(layout) == 1 ? "copy" : "copies")} on {string.Join(", ", layout.Nodes)}";
}
