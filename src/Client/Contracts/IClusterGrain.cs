using Orleans.Concurrency;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>What a client or a link asks of a cluster as a whole (key: 0). Runs on every silo and holds no state.</summary>
[Alias("qs.ICluster")]
internal interface IClusterGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>Whose cluster it is, where the answering node stands, and the log time. Cheap: also the heartbeat of links.</summary>
    [Alias("Ping"), AlwaysInterleave]
    ValueTask<AnswerContext> Ping();

    /// <summary>As <see cref="Ping"/>, and whether the node that answers is ready: what a client chooses among its gateways by. Cheap.</summary>
    [Alias("Health"), AlwaysInterleave]
    ValueTask<NodeHealth> Health();

    /// <summary>Status of all nodes of this Orleans cluster.</summary>
    [Alias("Status"), AlwaysInterleave]
    Task<ClusterStatus> Status();
}
