namespace Quicksilver.Operator;

/// <summary>What the nodes say of themselves. It is empty if none answers.</summary>
internal sealed record ClusterView
{
    public string? Leader { get; init; }

    /// <summary>The voting members, as the leader has them; null without a leader.</summary>
    public IReadOnlyList<string>? Members { get; init; }

    /// <summary>The hub nodes that answer, by name.</summary>
    public IReadOnlyDictionary<string, MemberView> HubNodes { get; init; } = new Dictionary<string, MemberView>();

    /// <summary>Of a spread hub: the members that do not serve at their address, by name.</summary>
    public IReadOnlyDictionary<string, Silence> Silent { get; init; } = new Dictionary<string, Silence>();

    /// <summary>True if this operator has had the <see cref="HubTurn"/> since before the nodes were asked.</summary>
    public bool HasTurn { get; init; }

    /// <summary>What keeps the nodes of this release from being one cluster that replicates, with all its copies.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>Why the nodes cannot be upgraded one at a time, to be read after "because"; null if they can.</summary>
    public string? UpgradeObstacle { get; init; }

    /// <summary>Hub members that have lost their data.</summary>
    public IReadOnlyList<string> AwaitingRepair { get; init; } = [];

    /// <summary>Nodes of regions that are expected, and do not answer.</summary>
    public IReadOnlyList<string> Absent { get; init; } = [];

    /// <inheritdoc cref="RestoreRules.ClustersOfRegions"/>
    public IReadOnlyList<string> ClustersOfRegions { get; init; } = [];

    /// <inheritdoc cref="RestoreRules.NewestNodes"/>
    public string NewestNodes { get; init; } = RestoreRules.NoNodes;

    /// <summary>Of each region in which a node answers.</summary>
    public IReadOnlyDictionary<string, ShardView> Regions { get; init; } = new Dictionary<string, ShardView>();
}

/// <param name="IsWell">True if it has caught up, and knows the leader.</param>
/// <param name="Configured">The members that it was started with; null if it does not say.</param>
internal sealed record MemberView(bool IsWell, TimeSpan Uptime, IReadOnlyList<string>? Configured);

/// <param name="Text">A sentence for the status.</param>
/// <param name="IsStarting">True if a node runs at that address.</param>
internal sealed record Silence(string Text, bool IsStarting);

/// <param name="Owners">Empty if the region is not sharded.</param>
/// <param name="NextOwners">Null if no move is under way.</param>
/// <param name="HasAllCopies">True if each shard is complete on as many running nodes as the table asks for.</param>
internal sealed record ShardView(IReadOnlyList<string> Owners, IReadOnlyList<string>? NextOwners, bool HasAllCopies)
{
    public static readonly ShardView Unsharded = new([], null, HasAllCopies: true);
}
