using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// How changes get into the store of a node: by Raft on a hub member, from an upstream on a replica. <see cref="Replica.NodeRuntime"/>
/// adds what all nodes have in common, and disposes the role before it closes the store. The properties are safe for concurrent use.
/// </summary>
internal interface INodeRole : IAsyncDisposable
{
    NodeContext Node { get; }

    /// <summary>The route of writes to the hub's leader.</summary>
    ICommitRouter Commits { get; }

    /// <summary>The route of reads that this node cannot answer.</summary>
    IHubReader Hub { get; }

    /// <summary>The session with the node that this one replicates from; null while there is none.</summary>
    LinkSession? Upstream { get; }

    /// <summary>The nodes between this one and the hub, nearest first. None of them may replicate from this node.</summary>
    NodeId[] Path { get; }

    /// <summary>Completes with the first failure after which the node must stop.</summary>
    Task<Exception> Fault { get; }

    /// <summary>Why no read is answered from this node's data, or null.</summary>
    string? Withheld { get; }

    /// <summary>Why the node should get no traffic although its storage is healthy, or null.</summary>
    string? NotReady { get; }

    /// <summary>Why a client that has other gateways should use one of them although the node is ready, or null.</summary>
    string? NotPreferred { get; }

    /// <summary>Revisions that the upstream has and this node lacks; null if that is unknown.</summary>
    long? LagRevisions { get; }

    /// <summary>What the node reports. A node that is cut off hears of no revision, so it reports 0 only while it is in sync with the hub.</summary>
    long? KnownLagRevisions => LagRevisions is var lag && (lag > 0 || Node.Clock.Age <= Diagnosis.MaxLag) ? lag : null;

    /// <summary>What the node is doing, if its storage is healthy.</summary>
    (NodeCondition Condition, string Sentence) Describe();

    /// <summary>Adds the fields of this role to the status that all nodes have.</summary>
    NodeStatus Complete(NodeStatus status);

    /// <summary>Term of a Raft entry; null if this node does not know it.</summary>
    Term? TermOf(LogIndex index);

    /// <summary>What repairs corruption on this node, as a phrase for its status.</summary>
    string Repair { get; }

    /// <summary>Starts the repair, if the node can do that by itself.</summary>
    /// <param name="isRepeated">True if the scrub has reported this corruption before.</param>
    void OnCorrupted(string problem, bool isRepeated);

    void AddTo(Meter meter);

    /// <summary>Adds the engines that only the grains of this role use.</summary>
    void AddTo(IServiceCollection services);

    void Start();

    /// <summary>A hub member finishes its writes and transfers leadership; a replica stops pulling. Reads continue.</summary>
    Task StopAsync(CancellationToken cancellation);
}
