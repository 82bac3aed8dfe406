using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Raft role of a hub node. On the wire: explicit numbers, append-only.</summary>
internal enum RaftRole : byte
{
    /// <summary>Not a hub node.</summary>
    None = 0,

    Leader = 1,
    Follower = 2,

    /// <summary>No leader is known to this node.</summary>
    Candidate = 3,
}

/// <summary>A snapshot that a node receives.</summary>
/// <param name="ReceivedBytes">Since the process began with it.</param>
/// <param name="ExpectedBytes">About as many as it has in all.</param>
[GenerateSerializer, Immutable, Alias("qs.CopyStatus")]
internal sealed record CopyStatus([property: Id(0)] NodeId Source, [property: Id(1)] long ReceivedBytes, [property: Id(2)] long ExpectedBytes)
{
    /// <summary>About the part that is received, 0 to 1; null if it is not known.</summary>
    [Id(3)] internal double? Share { get; init; }

    [Id(4)] internal TimeSpan? Left { get; init; }

    /// <summary>No bytes are due: the node installs the snapshot, or waits for its source to return.</summary>
    [Id(5)] internal bool IsPaused { get; init; }
}

/// <summary>How a node looks for damage on its disk.</summary>
/// <param name="Passes">That found nothing, since the node started.</param>
/// <param name="Since">The end of the last of them; null for none.</param>
/// <param name="Damage">What was found and is not repaired yet; null for nothing.</param>
[GenerateSerializer, Immutable, Alias("qs.ScrubStatus")]
internal sealed record ScrubStatus([property: Id(0)] long Passes, [property: Id(1)] TimeSpan? Since, [property: Id(2)] string? Damage)
{
    /// <summary>About the part of the running pass that is done, 0 to 1; null if none has run for long.</summary>
    [Id(3)] internal double? Share { get; init; }

    [Id(4)] internal TimeSpan? Left { get; init; }
}

/// <summary>A node that pulls from another one, as its source sees it.</summary>
/// <param name="Gateway">Where the child's cluster can be reached, as the child says: <c>host:port</c>. Empty for a replica in an application's process.</param>
/// <param name="Revision">How far the child has told that it is.</param>
[GenerateSerializer, Immutable, Alias("qs.ChildStatus")]
internal sealed record ChildStatus(
    [property: Id(0)] NodeId Node,
    [property: Id(1)] RegionName Region,
    [property: Id(2)] string Gateway,
    [property: Id(3)] Revision Revision);

/// <summary>How one node is.</summary>
/// <param name="Gateway">Orleans gateway of the node, <c>host:port</c>.</param>
/// <param name="Position">Position of its current View.</param>
/// <param name="Chain">Chain hash of the log at that position.</param>
/// <param name="LagRevisions">Revisions its source had that it has not; 0 for hub nodes. Null where its source has not been heard.</param>
/// <param name="Lag">How long ago, by the node's monotonic clock, its View was known to be the source's newest. Null as above.</param>
/// <param name="State">What the node is doing, one word or a short sentence: <c>leading</c>, <c>following</c>, <c>pulling</c>, <c>stopped (Diverged): ...</c>.</param>
/// <param name="Upstreams">Gateways it pulls from; empty for the hub.</param>
/// <param name="FullCopies">How often this data directory was filled by a full copy since it was made.</param>
/// <param name="Version">Of the build: <c>0.1.0</c>.</param>
/// <param name="Uptime">Since the node started.</param>
/// <param name="FreeBytes">Free on the disk of the data directory. Null where the system does not say.</param>
/// <param name="QueuedCommands">Hub: commands that wait for their Raft entry.</param>
/// <param name="WaitingReads">Reads that wait for a revision.</param>
/// <param name="Members">Hub: names of the voting members, as this node knows them; empty for replicas.</param>
/// <param name="Path">The node that it pulls from, the one that that pulls from, and so on up to the hub; empty for the hub and where there is no session.</param>
/// <param name="Oldest">First revision that is still in its change log.</param>
/// <param name="Keyspaces">Patterns of the keyspaces that it holds, see <see cref="Subscription"/>; null for all.</param>
[GenerateSerializer, Immutable, Alias("qs.NodeStatus")]
internal sealed record NodeStatus(
    [property: Id(0)] NodeId Node,
    [property: Id(1)] NodeRole Role,
    [property: Id(2)] RegionName Region,
    [property: Id(3)] string Gateway,
    [property: Id(4)] ClusterUuid Cluster,
    [property: Id(5)] LogPosition Position,
    [property: Id(6)] ChainHash Chain,
    [property: Id(7)] RaftRole RaftRole,
    [property: Id(8)] Term Term,
    [property: Id(9)] long? LagRevisions,
    [property: Id(10)] TimeSpan? Lag,
    [property: Id(11)] string State,
    [property: Id(12)] string[] Upstreams,
    [property: Id(13)] ChildStatus[] Children,
    [property: Id(14)] long FullCopies,
    [property: Id(15)] string Version,
    [property: Id(16)] TimeSpan Uptime,
    [property: Id(17)] long? FreeBytes,
    [property: Id(18)] int QueuedCommands,
    [property: Id(19)] int WaitingReads,
    [property: Id(20)] string[] Members,
    [property: Id(21)] NodeId[] Path,
    [property: Id(22)] Revision Oldest,
    [property: Id(23)] string[]? Keyspaces = null)
{
    // ID 24 is retired.

    /// <summary>Highest feature level that the node's build can apply; 0 from the replicas of version 0.7.</summary>
    [Id(25)]
    public int SupportedFeatureLevel { get; init; }

    /// <summary><see cref="State"/> as a value.</summary>
    [Id(26)]
    public NodeCondition Condition { get; init; }

    /// <summary>Keys that were looked up and rows that were listed, a second, since the status was asked for before.</summary>
    [Id(27)]
    public double ReadsPerSecond { get; init; }

    /// <summary>The snapshot that it receives; null for none.</summary>
    [Id(28)]
    public CopyStatus? Copy { get; init; }

    /// <summary>How the check of its stored data is going.</summary>
    [Id(29)]
    public ScrubStatus? Scrub { get; init; }

    /// <summary>Null from hub members.</summary>
    [Id(31)]
    public SteeringStatus? Steering { get; init; }

    /// <summary>Null if the node cannot measure it.</summary>
    [Id(30)]
    public DiskUsage? Disk { get; init; }

    /// <summary>Why the node is not ready, as its readiness over HTTP says it; null if it is.</summary>
    [Id(40)]
    public string? NotReady { get; init; }

    /// <summary>How far the hub's time is ahead of this node's wall clock. Null if the node does not know it.</summary>
    [Id(41)]
    public TimeSpan? ClockSkew { get; init; }

    /// <summary>Null from hub nodes and from embedded replicas.</summary>
    [Id(60)]
    public ShardStatus? Shards { get; init; }

    /// <summary>A restore that the node has only heard of, and takes no writes for. Null for none.</summary>
    [Id(70)]
    public HeardRestore? Restore { get; init; }

    /// <summary>The histories of restores that an operator has declared mistakes. Null for none.</summary>
    [Id(71)]
    public HistoryId[]? DismissedRestores { get; init; }

    /// <summary>
    /// The node enforces all removals of access up to here, whether it has applied that far or not.
    /// </summary>
    [Id(80)]
    public LogPosition? AccessPosition { get; init; }

    /// <summary>Of a hub node: the first staged keyspaces that are held, each as its name, a space and the reason.</summary>
    [Id(90)]
    internal string[]? Holds { get; init; }

    /// <summary>Of a hub node: the first keyspaces that wait for a decision, each as its name, a space and a doubt.</summary>
    [Id(154)]
    internal string[]? Undecided { get; init; }

    /// <summary>Of a hub node: the names of the first keyspaces whose change waits for an approval.</summary>
    [Id(155)]
    internal string[]? Unapproved { get; init; }

    /// <summary>Null outside of a survey.</summary>
    [Id(95)]
    internal ReaderTableStatus? Readers { get; init; }

    /// <summary>When the node's certificate or an authority in its chain ends. Null while that is far.</summary>
    [Id(96)]
    internal DateTimeOffset? CertificateEnd { get; init; }

    /// <summary>How the certificate is renewed. Null without a <see cref="CertificateEnd"/>.</summary>
    [Id(97)]
    internal string? RenewalAdvice { get; init; }

    /// <summary>Of a hub node: the ports of other hub nodes that it waits for, each as that node's name, a space and a sentence.</summary>
    [Id(139)]
    internal string[]? Unreached { get; init; }

    /// <summary>Of a hub node: the nodes that are approved as members, and have not joined yet. Null if there are none.</summary>
    [Id(140)]
    internal string[]? Invited { get; init; }

    /// <summary>Null if no background loop keeps failing.</summary>
    [Id(110)]
    internal FailingLoop[]? FailingLoops { get; init; }

    /// <summary>Of a partial replica: <see cref="Keyspaces"/>, with the copies and system keyspaces.</summary>
    [Id(130)]
    internal string[]? AllKeyspaces { get; init; }

    /// <summary>True if the node or its upstream is paused, or if it catches up after a pause.</summary>
    [Id(135)]
    internal bool IsLagPlanned { get; init; }

    /// <summary>The callers whose access ends first. Null if none ends soon.</summary>
    [Id(136)]
    internal AccessEnd[]? AccessEnds { get; init; }

    /// <summary>
    /// What is wrong with the copies of staged keyspaces, as sentences with the fix. Null if nothing is.
    /// </summary>
    [Id(131)]
    internal string[]? CopyProblems { get; init; }

    /// <summary>The node names in the setting <c>Hub:Members</c> of a hub member. Null from other nodes.</summary>
    [Id(132)]
    internal string[]? ConfiguredMembers { get; init; }

    /// <summary>Why a hub member cannot forward writes to its leader. Null if it can, and in an election.</summary>
    [Id(133)]
    internal string? CannotForward { get; init; }

    /// <summary>True if the node takes connections without a certificate.</summary>
    [Id(134)]
    internal bool? TakesPlain { get; init; }

    /// <summary>The <see cref="KeyId"/> of its certificate; null without one.</summary>
    [Id(137)]
    internal string? CertificateKey { get; init; }

    /// <summary>The feature level that a hub member has applied; 0 from replicas.</summary>
    [Id(138)]
    internal int FeatureLevel { get; init; }

    /// <summary>If the node knows that its certificate is revoked: how it gets a new key.</summary>
    [Id(150)]
    internal string? Revocation { get; init; }

    /// <summary>The revoked nodes that it knows of, also retired ones. Null for none.</summary>
    [Id(151)]
    internal RevokedNode[]? RevokedNodes { get; init; }

    /// <summary>How the node was set up, for <c>SetupAdvice</c>. Null if by hand.</summary>
    [Id(152)]
    internal string? Setup { get; init; }

    /// <summary>The Raft port in the settings of a hub node. Null from other nodes.</summary>
    [Id(153)]
    internal string? RaftEndpoint { get; init; }

    /// <summary>True if a hub node is not ready because the hub knows it at another address. Null from other nodes.</summary>
    [Id(160)]
    internal bool? AwaitsMove { get; init; }

    /// <summary>The first of its downstream replicas that cannot apply bulk transactions, embedded ones included. Null for none.</summary>
    [Id(161)]
    internal ChildStatus[]? OldDownstreams { get; init; }

    /// <summary>The age of the newest backup that was taken from this node. Null for none, and from version 0.7.</summary>
    [Id(162)]
    internal TimeSpan? BackupAge { get; init; }

    /// <summary>The commit of the build. It is not part of <see cref="Version"/>, which the API and the <c>qs</c> of 0.7 pass on.</summary>
    [Id(163)]
    internal string? Commit { get; init; }
}

/// <param name="Nodes">Every node of this Orleans cluster that answered.</param>
/// <param name="Silent">Names of nodes that are members and did not answer.</param>
[GenerateSerializer, Immutable, Alias("qs.ClusterStatus")]
internal sealed record ClusterStatus(
    [property: Id(0)] AnswerContext Context,
    [property: Id(1)] NodeStatus[] Nodes,
    [property: Id(2)] string[] Silent)
{
    /// <summary>Those of <see cref="Silent"/> that run and have not finished their start.</summary>
    [Id(3)] internal StartingNode[]? Starting { get; init; }
}

/// <summary>A node that runs and does not serve yet.</summary>
/// <param name="Step">What it does or waits for, as its readiness over HTTP says it.</param>
[GenerateSerializer, Immutable, Alias("qs.StartingNode")]
internal sealed record StartingNode([property: Id(0)] NodeId Node, [property: Id(1)] string Step)
{
    /// <summary>True for a hub member that cannot start until it is repaired.</summary>
    public bool AwaitsRepair => KnownTexts.AwaitsRepair(Step, Node.Value);
}
