using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>
/// One copy of one shard of a keyspace, placed on its owner and backed by that node's database. An activation never moves: failover is a call to the grain of
/// another copy.
/// </summary>
[PlaceOnNode, Reentrant, GrainType("qs.shard-store")]
internal sealed class ShardStoreGrain(NodeContext node, ShardCopies copies) : Grain, IShardStoreGrain
{
    private ShardId _shard;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _shard = ShardCopy.TryParse(this.GetPrimaryKeyString(), out var copy) && copy.Node == node.Node
            ? copy.Shard
            : throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"The grain key is not that of a copy on node '{node.Node}'.");
        return Task.CompletedTask;
    }

    public ValueTask<FetchAnswer> Fetch(FetchRequest request) => copies.FetchAsync(_shard, request);
}
