namespace Quicksilver.Replica;

/// <summary>What answers the SDK on one node, over what its role offers: the order of writes, and reads that only the hub can answer.</summary>
internal sealed class NodeAnswers
{
    /// <param name="stopping">Ends what waits for a change.</param>
    public NodeAnswers(NodeContext node, ICommitRouter commits, IHubReader hub, ReadHandlerOptions options, TimeProvider time, CancellationToken stopping)
    {
        Reads = new(node, hub, options, time);
        Commits = new(node, commits);
        Calls = new(node, Reads, new(node, Reads, new() { Stopping = stopping }, time), new(node, Reads, new()), Commits);
        Access = new(node.Store, time, stopping);
    }

    /// <summary>Tells downstream nodes of changed access rights.</summary>
    internal Replica.AccessSource Access { get; }

    /// <summary>Chooses the View of a read.</summary>
    public ReadHandler Reads { get; }

    /// <summary>Takes commands.</summary>
    public CommitHandler Commits { get; }

    /// <summary>Answers all calls.</summary>
    public NodeCalls Calls { get; }
}
