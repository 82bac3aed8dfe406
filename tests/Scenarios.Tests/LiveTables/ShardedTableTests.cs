using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a node without all values shares only pages that have them. Method: tables at an edge and at an owner of a sharded region.</summary>
[Collection(Sharded.Name)]
public sealed class ShardedTableTests(ShardedCluster sharded)
{
    [Theory]
    [InlineData(ShardedCluster.Edge)]
    [InlineData("eu-1")]
    public async Task Tables_at_a_sharded_node_share_a_page_with_the_values_of_other_owners(string node)
    {
        var (name, stop) = ($"s-table-{node}", TestContext.Current.CancellationToken);
        await sharded.HealAsync();
        await sharded.CreateAgedAsync(name);
        Assert.NotEqual(ShardedCluster.Keys, sharded.KeptKeysOf(node, name));
        await using var client = sharded.Connect(node);
        var (keys, pages) = (client.Keyspace(name), sharded.ContextOf(node).Pages.Reads);

        var tables = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => keys.OpenTableAsync<string>(new() { StartTimeout = Eventually.Deadline }, stop)));

        Assert.Equal(1, sharded.ContextOf(node).Pages.Reads - pages);
        var revision = await sharded.WriteAsync(name, ["k07"], "second");
        foreach (var table in tables)
        {
            var state = await table.WaitForAsync(revision, stop);
            Assert.Equal(ShardedCluster.Keys.ToDictionary(key => key, key => ShardedCluster.ValueOf(key, key == "k07" ? "second" : "first")), state.ToDictionary());
            await table.DisposeAsync();
        }
    }
}
