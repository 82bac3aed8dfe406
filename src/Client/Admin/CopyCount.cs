using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The complete copies of the shards of one region, on the nodes that have answered.</summary>
/// <param name="Wanted">Copies that each shard should have.</param>
/// <param name="Lacking">Shards with fewer.</param>
/// <param name="Fewest">Copies of the shard that has the fewest.</param>
internal sealed record CopyCount(RegionName Region, int Shards, int Wanted, int Lacking, int Fewest)
{
    /// <summary>For each region whose owners keep values, by the newest table that one of its nodes has.</summary>
    public static List<CopyCount> Of(IEnumerable<NodeStatus> nodes) =>
    [
        .. from node in nodes
           where node.Shards is not null
           group node.Shards by node.Region into region
           let newest = region.MaxBy(shards => shards.Table.Value)!
           where newest is { ShardCount: > 0, IsCacheOnly: false }
           let copies = Enumerable.Range(0, newest.ShardCount)
               .Select(shard => region.Count(shards => shards.ShardCount == 0 ? shards.IsSettled : shards.ShardCount == newest.ShardCount && shards.Complete.Contains((ushort)shard))).ToList()
           select new CopyCount(region.Key, newest.ShardCount, newest.Copies, copies.Count(count => count < newest.Copies), copies.Min()),
    ];
}
