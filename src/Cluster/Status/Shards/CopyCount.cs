using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>The <see cref="ShardCensus"/> of one region, as <c>qs verify</c> shows it.</summary>
/// <param name="Wanted">Copies that each shard should have.</param>
/// <param name="Lacking">Shards with fewer.</param>
/// <param name="Fewest">Copies of the shard that has the fewest.</param>
internal sealed record CopyCount(RegionName Region, int Shards, int Wanted, int Lacking, int Fewest)
{
    /// <summary>For each region whose owners keep values.</summary>
    public static List<CopyCount> Of(IEnumerable<NodeStatus> nodes) =>
    [
        .. from region in nodes.GroupBy(node => node.Region)
           let census = ShardCensus.Of(region)
           where census is { Newest: { ShardCount: > 0, IsCacheOnly: false } }
           let wanted = census.Newest.Copies
           select new CopyCount(region.Key, census.Copies.Length, wanted, census.Copies.Count(count => count < wanted), census.Copies.Min()),
    ];
}
