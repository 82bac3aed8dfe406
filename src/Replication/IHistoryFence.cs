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

    /// <summary>Learns of the dismissed restores, then of the upstream's history.</summary>
    void HearFromUpstream(OpenPullAnswer answer);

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

    public void HearFromUpstream(OpenPullAnswer answer)
    {
        store.Fence.HearDismissed(answer.Cluster, answer.Dismissed);
        store.Fence.HearFromUpstream(answer.Cluster, answer.Source.History, !answer.IsRestoreUnconfirmed);
    }

    public LogPosition Tell(StoreProgress progress) => store.Fence.Tell(progress);
}
