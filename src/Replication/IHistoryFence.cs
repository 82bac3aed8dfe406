using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>What a node knows of restores of the hub. Each member is that of <see cref="HistoryFence"/>.</summary>
internal interface IHistoryFence
{
    ClusterUuid Cluster { get; }

    HistoryId Newest { get; }

    bool IsReplaced { get; }

    void Hear(ClusterUuid cluster, HistoryId history);

    void HearFromUpstream(ClusterUuid cluster, HistoryId history);

    LogPosition Tell(StoreProgress progress);
}

/// <summary>The fence in the data directory of a store.</summary>
internal sealed class StoreFence(NodeStore store) : IHistoryFence
{
    public ClusterUuid Cluster => store.Fence.Cluster;

    public HistoryId Newest => store.Fence.Newest;

    public bool IsReplaced => store.Fence.IsReplaced;

    public void Hear(ClusterUuid cluster, HistoryId history) => store.Fence.Hear(cluster, history);

    public void HearFromUpstream(ClusterUuid cluster, HistoryId history) => store.Fence.HearFromUpstream(cluster, history);

    public LogPosition Tell(StoreProgress progress) => store.Fence.Tell(progress);
}
