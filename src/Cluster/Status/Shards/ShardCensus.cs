using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The copies of the shards of one region, by what its running nodes report.</summary>
/// <param name="Newest">Of the node that has applied the most: its table counts.</param>
/// <param name="Copies">For each shard, the number of nodes that have all its values.</param>
/// <param name="IsSettled">True if no node has anything left to fetch or to drop.</param>
/// <param name="Reached">All nodes of the region that answered.</param>
internal sealed record ShardCensus(ShardStatus Newest, int[] Copies, bool IsSettled, IReadOnlyList<NodeStatus> Reached)
{
    private const string Manual = "troubleshooting.md#";

    /// <summary>Shards of which no running node has all values. Owners that only cache have no copies to lose.</summary>
    public int WithoutCopy => Newest.IsCacheOnly ? 0 : Copies.Count(count => count == 0);

    /// <summary>The owners of the current and the next layout that did not answer.</summary>
    public IReadOnlyList<NodeId> AbsentOwners => [.. (Newest.Owners ?? []).Union(Newest.NextOwners ?? []).Except(Reached.Select(node => node.Node))];

    /// <summary>Of each sharded region.</summary>
    public static IEnumerable<ShardCensus> OfAll(IEnumerable<NodeStatus> nodes) => nodes.GroupBy(node => node.Region).Select(Of).OfType<ShardCensus>();

    /// <summary>Null if the region has no table.</summary>
    public static ShardCensus? Of(IEnumerable<NodeStatus> region)
    {
        var reached = region.ToList();
        var nodes = reached.FindAll(GetsTable);
        if (nodes.MaxBy(node => node.Position.Revision.Value)?.Shards is not { } newest || newest.Table == Revision.None)
        {
            return null;
        }

        var copies = new int[newest.ShardCount];
        foreach (var node in nodes.Where(node => node.Condition != NodeCondition.StorageFailed))
        {
            foreach (var shard in CompleteAt(node, newest))
            {
                copies[shard]++;
            }
        }

        return new(newest, copies, nodes.TrueForAll(node => node.Shards!.Table == newest.Table && node.Shards.IsSettled), reached);
    }

    /// <summary>The shards of the newest layout of which a node has all values.</summary>
    private static IEnumerable<int> CompleteAt(NodeStatus node, ShardStatus newest)
    {
        // It is about to see the last step of a move, and has what the next layout asks of it. It does not report which shards those are: for this moment, all count.
        var shards = node.Shards!;
        if (shards is { IsMoving: true, IsSettled: true } && !newest.IsMoving && node.Lag <= Diagnosis.MaxLag)
        {
            return Enumerable.Range(0, newest.ShardCount);
        }

        return shards.ShardCount == newest.ShardCount ? shards.Complete.Select(shard => (int)shard).Where(shard => shard < newest.ShardCount) : [];
    }

    public static Subscription KeyspacesOf(NodeStatus node) =>
        Subscription.TryCreate(node.AllKeyspaces ?? node.Keyspaces, out var held, out _) ? held : Subscription.None;

    /// <summary>False for a node that does not replicate the tables.</summary>
    public static bool GetsTable(NodeStatus node) => node.Shards is not null && KeyspacesOf(node).Includes(ShardTable.Keyspace);

    /// <summary><c>owner</c> or <c>edge</c>; null for a node that keeps every value.</summary>
    public static string? PartOf(ShardStatus? node) => node is not { ShardCount: > 0 } ? null : node.Owned.Length > 0 ? "owner" : "edge";

    /// <summary>What is wrong with the region as a whole, the most urgent first.</summary>
    public IEnumerable<Problem> Problems(RegionName region)
    {
        var (none, few) = (WithoutCopy, Newest.IsCacheOnly ? 0 : Copies.Count(count => count > 0 && count < Newest.Copies));
        var status = $"qs region shard status {region}";
        if (none > 0)
        {
            yield return new(
                HealthLevel.Failed,
                $"Region {region} has no complete copy of {none} of {Copies.Length} shards. Their values come from the upstream, and reads fail without it. Start or replace the owners.",
                status, region, null, Manual + "quicksilvershardcopiesmissing") { Kind = ProblemKind.ShardsMissing };
        }

        foreach (var problem in OwnerAdvice.Of(region, this))
        {
            yield return problem;
        }

        if (few > 0)
        {
            yield return new(
                HealthLevel.Attention, $"Region {region} has fewer than {Newest.Copies} complete copies of {few} of {Copies.Length} shards. An owner is down or still fetching.",
                status, region, null, Manual + "quicksilvershardcopiesmissing") { Kind = ProblemKind.ShardCopiesMissing };
        }

        if (Newest.IsMoving && !AbsentOwners.Intersect(Newest.NextOwners ?? []).Any())
        {
            var resume = $"qs region shard resume {region}";
            yield return new(
                HealthLevel.Attention,
                IsSettled
                    ? $"Region {region} has an unfinished move of shards. Its running nodes are ready: run '{resume}'."
                    : $"Region {region} is moving shards. If the command was interrupted, run '{resume}'.",
                resume, region, null, Manual + "quicksilvershardmovestuck") { Kind = ProblemKind.ShardsMoving };
        }
    }
}
