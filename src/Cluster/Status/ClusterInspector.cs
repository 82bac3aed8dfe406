using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A gateway or node that did not answer.</summary>
internal sealed record Unreachable(string Address, string Why)
{
    /// <summary>For a node that runs, the name of the peer that cannot reach it; otherwise null.</summary>
    internal string? ReportedBy { get; init; }

    /// <summary>True for a gateway that has answered, but has not said which nodes are missing.</summary>
    internal bool IsPartial { get; init; }
}

/// <summary>What an inspection found.</summary>
internal sealed record Inspection(
    IReadOnlyList<NodeStatus> Nodes,
    IReadOnlyList<Unreachable> Unreachable)
{
    /// <summary>What a person should look at, most urgent first; empty where all is in order.</summary>
    public IReadOnlyList<string> Problems => [.. Findings.Select(problem => problem.Text)];

    /// <summary>As <see cref="Problems"/>, with the command that helps and the page of the manual.</summary>
    public IReadOnlyList<Problem> Findings => [.. Diagnosis.Of(Nodes, Starting), .. Silent, .. ClockDiagnosis.OfCaller(ClockSkew, Nodes)];

    /// <summary>How far the hub's time is ahead of this machine's clock; null if no hub node has answered.</summary>
    internal TimeSpan? ClockSkew { get; init; }

    /// <summary>Regions that have reported to the hub, and cannot be reached.</summary>
    internal IReadOnlyList<Problem> Silent { get; init; } = [];

    /// <summary>Nodes that run and have not finished their start.</summary>
    internal IReadOnlyList<StartingNode> Starting { get; init; } = [];

    /// <summary>
    /// The nodes and gateways whose status is unknown. <see cref="Unreachable"/> also has nodes that only a peer cannot reach.
    /// </summary>
    internal string[] Unseen { get; init; } = [];

    /// <summary>False if a write now reaches every node that was not paused on purpose, and nothing has failed.</summary>
    internal bool IsDegraded => Unreachable.Count > 0 || Findings.Any(problem => problem.Severity >= HealthLevel.Silent) || Silent.Count > 0;
}

/// <summary>How one node compares.</summary>
/// <param name="Problem">Why it could not be compared; null where it was.</param>
internal sealed record NodeComparison(
    NodeId Node,
    RegionName Region,
    LogPosition Position,
    ChainHash Chain,
    ChainHash State,
    long Rows,
    string? Problem);

/// <summary>Outcome of a comparison.</summary>
/// <param name="At">The revision at which all were compared.</param>
/// <param name="Different">Nodes that differ from the hub's leader, or, where it did not answer, from the first node.</param>
internal sealed record Verification(
    Revision At,
    IReadOnlyList<NodeComparison> Nodes,
    IReadOnlyList<NodeId> Different,
    IReadOnlyList<Unreachable> Unreachable)
{
    /// <summary>True where at least one node was compared and all that could be reached agree.</summary>
    public bool IsEqual => Nodes.Count > 0 && Different.Count == 0 && Nodes.All(node => node.Problem is null);

    /// <summary>Of each sharded region.</summary>
    internal IReadOnlyList<CopyCount> Copies { get; init; } = [];

    /// <summary>Embedded replicas, which cannot be asked.</summary>
    internal IReadOnlyList<NodeId> Embedded { get; init; } = [];

    /// <summary>Nodes that report to the hub, and to which the caller has no route.</summary>
    internal IReadOnlyList<NodeStatus> Unrouted { get; init; } = [];
}

/// <summary>
/// Looks at all nodes that can be reached: starting from some gateways, it follows to the upstreams and children that nodes name, and to the regions that
/// have reported to the hub.
/// For tools and tests, not for a data path.
/// </summary>
internal sealed class ClusterInspector(IReadOnlyList<string> gateways, TimeProvider time, ILoggerFactory loggers)
{
    /// <summary>
    /// How long the first gateway may take to answer, at least 5 s. Once one has answered, the others have 5 s each; where it took long to connect, three
    /// times as long as that, and no longer than this.
    /// </summary>
    public TimeSpan Timeout { get; init; } = ClusterWalk.ConnectTimeout;

    /// <summary>Certificate of the caller, with its key and <c>ca.pem</c> beside it; null for a cluster without TLS.</summary>
    public string? Certificate { get; init; }

    /// <inheritdoc cref="AdminConnection.Relay"/>
    internal IAdminRelay? Relay { get; init; }

    /// <inheritdoc cref="AdminConnection.Remembered"/>
    internal RememberedGateways? Remembered { get; init; }

    /// <summary>Of more regions than these the hub is asked for the state of each node, in place of the regions.</summary>
    internal int FewRegions { get; init; } = ClusterWalk.MaxAtOnce;

    /// <summary>During <see cref="VerifyAsync"/>, on any thread: hears how far the slowest node is, 0 to 1.</summary>
    internal Action<double>? OnVerified { get; set; }

    /// <summary>Status of every node, hub first. Throws <see cref="QuicksilverException"/> where not one gateway answers.</summary>
    public async Task<Inspection> StatusAsync(CancellationToken cancellation)
    {
        await using var connection = Connect();
        var visit = await connection.WalkAsync(Timeout, new(FewRegions, time), cancellation).ConfigureAwait(false);
        return visit.ToInspection();
    }

    /// <summary>
    /// Says that a node of a region is gone for good, so that it is not reported as missing any more. Returns null when that is done, or why not. A retired node
    /// that runs again is expected again. Throws <see cref="QuicksilverException"/> (Unavailable) if no node could be told.
    /// </summary>
    internal async Task<string?> RetireAsync(NodeId node, CancellationToken cancellation)
    {
        await using var connection = Connect();
        var visit = await connection.WalkAsync(Timeout, new(FewRegions, time), cancellation).ConfigureAwait(false);
        var entry = visit.Roster.FirstOrDefault(entry => entry.Node == node);
        if (entry?.Role == NodeRole.Hub || visit.Nodes.Any(found => found.Members.Contains(node.Value)))
        {
            return $"'{node}' is a node of the hub. Use 'qs hub remove {node}'.";
        }

        if (visit.Nodes.Any(found => found.Node == node))
        {
            return $"'{node}' is running. Stop it first.";
        }

        if (entry is null)
        {
            return $"No node '{node}' is known. 'qs status' names the nodes that are missing.";
        }

        // One would do, because rosters are exchanged. But a region may be partitioned from the hub, and the next 'qs status' should be right.
        var keepers = visit.Sessions.Where(asked => entry.HasAddress || asked.Session.Hello.Role == NodeRole.Hub);
        var failures = await Task.WhenAll(keepers.Select(asked =>
            NodeHashes.AskAsync(() => TellAsync(asked.Session, asked.Cluster), problem => problem))).ConfigureAwait(false);
        return failures.Contains(null) ? null : throw new QuicksilverException(QuicksilverErrorCode.Unavailable, $"No node took the change: {Diagnosis.InShort(failures[0]!)}");

        async Task<string?> TellAsync(LinkSession session, ClusterUuid cluster)
        {
            var roster = session.Grains.GetGrain<IRosterGrain>(0);
            await roster.Exchange(cluster, [entry with { IsRetired = true }]).WaitOrAbandonAsync(session).ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>As <see cref="StatusAsync"/>, again and again over the same connections, until it is cancelled.</summary>
    /// <param name="every">Time between two.</param>
    public async IAsyncEnumerable<Inspection> WatchStatusAsync(TimeSpan every, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var connection = Connect();
        var reports = new NodeReports(FewRegions, time);
        while (true)
        {
            var visit = await connection.WalkAsync(Timeout, reports, cancellation).ConfigureAwait(false);
            yield return visit.ToInspection();
            await Task.Delay(every, time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Compares chain and state of every node at one revision, while writes may go on: pins a View at each, then asks each for
    /// its hashes at the greatest revision pinned.
    /// </summary>
    public async Task<Verification> VerifyAsync(CancellationToken cancellation)
    {
        await using var connection = Connect();
        var visit = await connection.WalkAsync(Timeout, new(fewRegions: int.MaxValue, time), cancellation).ConfigureAwait(false);
        var nodes = visit.Nodes.Where(visit.CanAsk).ToList();

        // An upstream that is set by mistake leads the walk into another cluster, such as a copy with the same names.
        var own = visit.Sessions.Select(asked => asked.Cluster).FirstOrDefault(cluster => !cluster.IsNone);
        Task<PinAnswer> PinAsync(NodeStatus node) => own.IsNone || node.Cluster.IsNone || node.Cluster == own
            ? visit.GrainOf(node).Pin().AsTask()
            : Task.FromResult(new PinAnswer(0, default, default, $"{node.Gateway} belongs to another cluster; see 'qs status'"));
        var pins = await Task.WhenAll(nodes.Select(async node => (
            Node: node,
            Answer: await NodeHashes.AskAsync(() => PinAsync(node), problem => new PinAnswer(0, default, default, problem)).ConfigureAwait(false))))
            .ConfigureAwait(false);
        var at = new Revision(pins.Where(pin => pin.Answer.Problem is null).Select(pin => pin.Answer.Position.Revision.Value).DefaultIfEmpty().Max());
        var leader = visit.Nodes.FirstOrDefault(node => node.RaftRole == RaftRole.Leader)?.Node;
        var hasStubs = visit.Nodes.Any(node => node.Shards is { } shards && (shards.Table != Revision.None || !shards.IsSettled));
        HashKind KindOf(NodeStatus node) => new(
            node.AllKeyspaces ?? node.Keyspaces,
            hasStubs && (node.Shards is not null || node.Role == NodeRole.Hub));

        // The leader if possible. A node without stubs can hash in both ways.
        var first = pins.Where(pin => pin.Answer.Problem is null && pin.Node.Keyspaces is null)
            .OrderByDescending(pin => KindOf(pin.Node).ByStubs).ThenByDescending(pin => pin.Node.Node == leader).FirstOrDefault();
        var usual = first.Node is null ? default : KindOf(first.Node);

        // What a node must have that holds some keyspaces, or hashes in the other way: the same of one that holds all.
        var others = pins.Select(pin => KindOf(pin.Node)).Where(kind => kind != usual).DistinctBy(kind => kind.Name).ToList();
        var hashes = new NodeHashes(visit, at, OnVerified);

        // All nodes at once: a pin that waited for the passes of another node would expire.
        var hashed = await Task.WhenAll(pins.Select(pin => hashes.OfAsync(
            pin.Node, pin.Answer, [.. pin == first ? others : [], KindOf(pin.Node) with { Keyspaces = null }], cancellation))).ConfigureAwait(false);
        var parts = others.Index().ToDictionary(other => other.Item.Name, other => first.Node is null
            ? new(default, default, default, 0, "no node with all keyspaces is reachable for the comparison")
            : hashed[Array.IndexOf(pins, first)][other.Index]);
        var compared = pins.Zip(hashed, (pin, answers) =>
        {
            var (kind, hash) = (KindOf(pin.Node), answers[^1]);
            var part = parts.GetValueOrDefault(kind.Name);
            return (
                Comparison: new NodeComparison(pin.Node.Node, pin.Node.Region, hash.Position, hash.Chain, hash.State, hash.Rows, hash.Problem ?? part?.Problem),
                Part: part, IsWhole: kind.Keyspaces is null);
        }).ToList();

        var comparable = compared.Where(node => node.Comparison.Problem is null).ToList();
        var reference = comparable.Find(node => node.Comparison.Node == first.Node?.Node).Comparison ?? comparable.Find(node => node.Part is null).Comparison;
        var different = comparable
            .Where(node => node.Part is { } part

                // The chain of the log is known only here and there to a node that has some of its records.
                ? (node.Comparison.Position, node.Comparison.State, node.Comparison.Rows) != (part.Position, part.State, part.Rows) || (node.IsWhole && node.Comparison.Chain != part.Chain)
                : (node.Comparison.Position, node.Comparison.Chain, node.Comparison.State, node.Comparison.Rows) != (reference!.Position, reference.Chain, reference.State, reference.Rows))
            .Select(node => node.Comparison.Node).ToList();
        return new(at, [.. compared.Select(node => node.Comparison)], different, visit.Unreachable)
        {
            Copies = CopyCount.Of(visit.Nodes), Embedded = [.. visit.Embedded.Select(replica => replica.Node)],
            Unrouted = [.. visit.Nodes.Where(node => !visit.CanAsk(node))],
        };
    }

    private AdminConnection Connect() => new(gateways, Certificate, time, loggers) { Relay = Relay, Remembered = Remembered };
}
