using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Asks all nodes of this hub or region how they are.</summary>
internal sealed class NodeSurvey(NodeDirectory nodes, INodeServiceClient services, TimeProvider time)
{
    /// <summary>One silent node must not hold up the answer.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>What each node says, and the names of those that said nothing.</summary>
    public async Task<(NodeStatus[] Nodes, string[] Silent)> AskAsync()
    {
        var answers = await Task.WhenAll(
            nodes.Expected().Select(async node => (Node: node, Status: await CallAsync(node, static peer => peer.Service.Describe()))));
        return (
            [.. answers.Where(answer => answer.Status is not null).Select(answer => answer.Status!)],
            [.. answers.Where(answer => answer.Status is null).Select(answer => answer.Node.Value)]);
    }

    /// <summary>Those of the silent nodes that run and have not finished their start.</summary>
    internal StartingNode[] StartingOf(IEnumerable<string> silent) =>
    [
        .. from name in silent
           let node = NodeId.Parse(name)
           let step = nodes.Links.StartingStepOf(node)
           where step is not null
           select new StartingNode(node, step),
    ];

    /// <summary>The summary of the readers of rings, after <see cref="AskAsync"/>. Calls only the nodes that have some.</summary>
    internal async Task<ReaderSummary> CountReadersAsync(NodeStatus[] found, string[] silent)
    {
        var records = await Task.WhenAll(found.Select(async node => node.Readers is { RingReaders: > 0 }
            ? await CallAsync(node.Node, peer => peer.Grains.GetGrain<IReadersGrain>(node.Node.Value).OfRings().AsTask())
            : []));
        var operations = await Task.WhenAll(found.Select(async (node, i) => node.Readers is { HasOperations: true } && records[i] is not null
            ? await CallAsync(node.Node, peer => peer.Grains.GetGrain<IReadersGrain>(node.Node.Value).Operations().AsTask())
            : []));
        var tables = found.Select((node, i) => records[i] is null || operations[i] is null ? null : node.Readers);
        var summary = ReaderTally.Summarize([.. tables, .. new ReaderTableStatus?[silent.Length]], records.SelectMany(some => some ?? []));
        return summary with { Operations = OperationTally.Sum(operations.SelectMany(some => some ?? [])) };
    }

    private async Task<TAnswer?> CallAsync<TAnswer>(NodeId node, Func<Peer, Task<TAnswer>> call)
        where TAnswer : class
    {
        try
        {
            return await nodes.ConnectAsync(node, services) is { } peer ? await call(peer).WaitAsync(Patience, time, peer.Lost) : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whatever keeps it from answering: for this answer the node is silent.
            return null;
        }
    }
}
