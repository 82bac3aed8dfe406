using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Speaks for the cluster as a whole. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType("qs.cluster")]
internal sealed class ClusterGrain(NodeContext node, INodeMonitor monitor, NodeSurvey survey) : Grain, IClusterGrain
{
    /// <inheritdoc/>
    public ValueTask<AnswerContext> Ping() => new(node.Answer(node.Store.Progress));

    /// <inheritdoc/>
    public ValueTask<NodeHealth> Health() =>
        new(new NodeHealth(node.Answer(node.Store.Progress), monitor.NotPreferred) { Node = node.Node.Value, Staleness = node.FindStaleness() });

    /// <inheritdoc/>
    public async Task<ClusterStatus> Status()
    {
        var (nodes, silent) = await survey.AskAsync();

        // Tools of every version compare this time with their clock.
        var context = node.Answer(node.Store.Progress) with { LogTime = node.HubTime };
        return new(context, nodes, silent) { Starting = survey.StartingOf(silent) };
    }
}
