using CsCheck;
using Quicksilver.Cli.Shards;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: a layout is even, and no even one moves less. Method: random changes; small ones are compared with all layouts that there are.</summary>
public sealed class ShardPlannerTests
{
    private sealed record Wish(int[] Nodes, int Copies, int Shards)
    {
        public ShardLayout From(ShardLayout current) => ShardPlanner.Plan(current, [.. Nodes.Select(Node)], Copies, Shards, Subscription.All, cacheOnly: false);

        public override string ToString() => $"{Shards} x {Copies} on {string.Join(',', Nodes)}";
    }

    private static NodeId Node(int number) => NodeId.Parse($"eu-{number}");

    private static Gen<Wish> Wishes(int nodes, int shards) =>
        from chosen in Gen.Int[0, nodes].ArrayUnique[1, nodes]
        from copies in Gen.Int[1, Math.Min(chosen.Length, 3)]
        from count in Gen.Int[1, shards]
        select new Wish(chosen, copies, count);

    /// <summary>The slots of a shard that a node would have to fetch.</summary>
    private static int Cost(ShardLayout before, NodeId node, int shard, int shards) => Enumerable.Range(0, Limits.SlotCount)
        .Count(slot => slot * shards / Limits.SlotCount == shard && !before.Owners[slot * before.ShardCount / Limits.SlotCount].Contains(node));

    private static int Cost(ShardLayout before, ShardLayout after) =>
        after.Owners.Select((owners, shard) => owners.Sum(node => Cost(before, node, shard, after.ShardCount))).Sum();

    [Fact]
    public void Owners_are_distinct_and_even_and_the_same_wish_moves_nothing() => Wishes(12, 70).Array[3].Sample(
        wishes =>
        {
            var layout = ShardLayout.Unsharded;
            foreach (var wish in wishes)
            {
                var next = wish.From(layout);
                Assert.Equal(wish.Shards, next.ShardCount);
                Assert.All(next.Owners, owners => Assert.Equal((wish.Copies, wish.Copies), (owners.Count, owners.Intersect(wish.Nodes.Select(Node)).Count())));
                var loads = wish.Nodes.Select(node => next.ShardsOf(Node(node)).Count()).ToList();
                Assert.InRange(loads.Max() - loads.Min(), 0, 1);
                Assert.True(new ShardChange(next, wish.From(next)).IsNone);
                Assert.True(new ShardChange(next, (wish with { Nodes = [.. wish.Nodes.OrderDescending()] }).From(layout)).IsNone);
                layout = next;
            }
        },
        iter: 30);

    [Fact]
    public void No_even_layout_moves_less_whatever_changes() => Gen.Select(Wishes(4, 5), Wishes(4, 5)).Sample(
        (first, wish) =>
        {
            var before = first.From(ShardLayout.Unsharded);
            var costs = Enumerable.Range(0, wish.Shards).Select(shard => wish.Nodes.Select(node => Cost(before, Node(node), shard, wish.Shards)).ToArray()).ToArray();
            var choices = Enumerable.Range(0, 1 << wish.Nodes.Length).Where(set => int.PopCount(set) == wish.Copies)
                .Select(set => Enumerable.Range(0, wish.Nodes.Length).Where(node => ((set >> node) & 1) == 1).ToArray()).ToArray();
            var loads = new int[wish.Nodes.Length];
            int Least(int shard) => shard == wish.Shards ? (loads.Max() - loads.Min() <= 1 ? 0 : 1_000_000) : choices.Min(owners =>
            {
                Array.ForEach(owners, node => loads[node]++);
                var cost = owners.Sum(node => costs[shard][node]) + Least(shard + 1);
                Array.ForEach(owners, node => loads[node]--);
                return cost;
            });
            Assert.Equal(Least(0), Cost(before, wish.From(before)));
        },
        iter: 150);

    [Theory]
    [InlineData("join", new[] { 0, 1, 2, 3, 4 }, 2, 32, 12)]
    [InlineData("leave", new[] { 0, 1, 2 }, 2, 32, 16)]
    [InlineData("replace", new[] { 0, 1, 2, 9 }, 2, 32, 16)]
    [InlineData("more copies", new[] { 0, 1, 2, 3 }, 3, 32, 32)]
    [InlineData("fewer copies", new[] { 0, 1, 2, 3 }, 1, 32, 0)]
    [InlineData("twice the shards", new[] { 0, 1, 2, 3 }, 2, 64, 0)]
    public void Four_owners_of_16_shards_each_move_only_what_the_change_needs(string change, int[] nodes, int copies, int shards, int moved)
    {
        var before = new Wish([0, 1, 2, 3], 2, 32).From(ShardLayout.Unsharded);
        Assert.Equal((change, moved * 32), (change, Cost(before, new Wish(nodes, copies, shards).From(before))));
    }
}
