using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Names the owners that do not respond, each with a command that the region would accept as it is now.</summary>
internal static class OwnerAdvice
{
    public static IEnumerable<Problem> Of(RegionName region, ShardCensus census)
    {
        var (table, absent) = (census.Newest, census.AbsentOwners);
        var owners = table.Owners ?? [];
        var spares = census.Reached.Where(node => !owners.Contains(node.Node) && CanOwn(node)).OrderByDescending(node => node.FreeBytes).ToList();
        for (var i = 0; i < absent.Count; i++)
        {
            var owner = absent[i];
            Problem Say(string advice, string? command) => new(
                HealthLevel.Attention, $"{owner} is an owner of shards in region {region} and does not respond. {advice}", command, region, owner,
                "troubleshooting.md#quicksilvershardcopiesmissing") { Kind = ProblemKind.NodeUnreachable };
            Problem IfGone(string command) => Say($"Start it. If it is gone for good, run '{command}'.", command);
            if (table.IsMoving && table.NextOwners?.Contains(owner) == true)
            {
                var cancel = $"qs region shard cancel {region}";
                yield return Say($"A move is unfinished: start it and run 'qs region shard resume {region}', or run '{cancel}'.", cancel);
            }
            else if (table.IsMoving)
            {
                yield return Say("The unfinished move takes its shards away.", null);
            }
            else if (i < spares.Count)
            {
                yield return IfGone($"qs region shard replace {region} {owner} {spares[i].Node}");
            }
            else if (owners.Length - absent.Count >= table.Copies)
            {
                // All at once: a move needs every owner that gains shards.
                yield return IfGone($"qs region shard leave {region} {string.Join(' ', absent)}");
            }
            else
            {
                yield return Say($"Start it. If it is gone for good, start another node and run 'qs region shard replace {region} {owner} NODE'.", null);
            }
        }
    }

    private static bool CanOwn(NodeStatus node) =>
        node is { Shards: not null, Keyspaces: null, NotReady: null } && node.Condition == NodeCondition.Pulling;
}
