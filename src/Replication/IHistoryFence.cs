using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>What a node knows of restores of the hub. Each member is that of <see cref="HistoryFence"/>.</summary>
internal interface IHistoryFence
{
    ClusterUuid Cluster { get; }

    HistoryId Newest { get; }

    bool IsReplaced { get; }

    HeardRestore? Unconfirmed { get; }

    HistoryId[] Dismissed { get; }

    void Hear(ClusterUuid cluster, HistoryId history, string source, string gateway);

    /// <summary>Learns of the dismissed restores, then of the source's history. False if that history is not believed.</summary>
    /// <param name="neighbour">The source, if it is not a configured upstream.</param>
    bool HearFromSource(OpenPullAnswer answer, NodeId? neighbour);

    LogPosition Tell(StoreProgress progress);
}

/// <summary>The fence in the data directory of a store.</summary>
internal sealed class StoreFence(NodeStore store) : IHistoryFence
{
    public ClusterUuid Cluster => store.Fence.Cluster;

    public HistoryId Newest => store.Fence.Newest;

    public bool IsReplaced => store.Fence.IsReplaced;

    public HeardRestore? Unconfirmed => store.Fence.Unconfirmed;

    public HistoryId[] Dismissed => store.Fence.Dismissed;

    public void Hear(ClusterUuid cluster, HistoryId history, string source, string gateway) =>
        store.Fence.Hear(cluster, history, source, gateway);

    public bool HearFromSource(OpenPullAnswer answer, NodeId? neighbour)
    {
        store.Fence.HearDismissed(answer.Cluster, answer.Dismissed);
        if (neighbour is { } node)
        {
            return store.Fence.HearFromNeighbour(answer.Cluster, answer.Source.History, node, !answer.IsRestoreUnconfirmed);
        }

        store.Fence.HearFromUpstream(answer.Cluster, answer.Source.History, !answer.IsRestoreUnconfirmed);
        return true;
    }

    public LogPosition Tell(StoreProgress progress) => store.Fence.Tell(progress);
}
