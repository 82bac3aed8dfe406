namespace Quicksilver.Operator;

/// <summary>What the nodes say of themselves. It is empty if none answers.</summary>
internal sealed record ClusterView
{
    public string? Leader { get; init; }

    /// <summary>The voting members, as the leader has them; null without a leader.</summary>
    public IReadOnlyList<string>? Members { get; init; }

    /// <summary>Hub members that have lost their data.</summary>
    public IReadOnlyList<string> AwaitingRepair { get; init; } = [];

    /// <summary>Nodes of regions that are in the roster, are not retired, and do not answer.</summary>
    public IReadOnlyList<string> Absent { get; init; } = [];

    /// <summary>Of each region in which a node answers.</summary>
    public IReadOnlyDictionary<string, ShardView> Regions { get; init; } = new Dictionary<string, ShardView>();
}

/// <param name="Owners">Empty if the region is not sharded.</param>
/// <param name="NextOwners">Null if no move is under way.</param>
/// <param name="HasAllCopies">True if each shard is complete on as many running nodes as the table asks for.</param>
internal sealed record ShardView(IReadOnlyList<string> Owners, IReadOnlyList<string>? NextOwners, bool HasAllCopies)
{
    public static readonly ShardView Unsharded = new([], null, HasAllCopies: true);
}
