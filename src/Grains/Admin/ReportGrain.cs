using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Files reports at the node that the caller is connected to. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType(IReportGrain.Type)]
internal sealed class ReportGrain(NodeContext node, NodeCalls calls) : Grain, IReportGrain
{
    private readonly ReaderIntake _intake = new(node, calls);

    public async ValueTask<string?> Take(KeyspaceName keyspace, ReaderReport report)
    {
        try
        {
            await _intake.TakeAsync(keyspace, report, principal: null, credential: null, CancellationToken.None);
            return null;
        }
        catch (QuicksilverException e)
        {
            return e.Message;
        }
    }
}
