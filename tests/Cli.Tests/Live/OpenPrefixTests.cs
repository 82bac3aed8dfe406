namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: the deletion of a prefix takes no keys of a longer name unasked. Method: a node, and the keys that are left.</summary>
public sealed class OpenPrefixTests(LiveNode node)
{
    [Theory]
    [InlineData("tenant1", "tenant1/a tenant10/a", true)]
    [InlineData("tenant1", "tenant10/a", true)]
    [InlineData("tenant1", "tenant10:a", true)]
    [InlineData("user:1", "user:10 user:11", true)]
    [InlineData("shop", "shopping.a", true)]
    [InlineData("acme", "acme/a acme-corp/a", true)]
    [InlineData("acme", "acme_eu/a", true)]
    [InlineData("flag/pay", "flag/pay flag/pay.v2", true)]
    [InlineData("acme", "acme:a acme:b-c", false)]
    [InlineData("user1", "user1 user10", true)]
    [InlineData("shop", "shop:a shopping", true)]
    [InlineData("tenant1", "tenant1/a tenant1/b", false)]
    [InlineData("sku", "sku1 sku17", false)]
    [InlineData("tenant1/", "tenant1/a tenant1/b/c", false)]
    public async Task A_prefix_that_includes_a_longer_name_needs_a_confirmation(string prefix, string keys, bool isRefused)
    {
        var keyspace = await node.KeyspaceAsync();
        foreach (var key in keys.Split(' '))
        {
            await node.QsAsync("put", keyspace, key, "v");
        }

        var before = (await node.QsAsync("scan", keyspace)).Output;
        var run = await node.QsAsync("delete", keyspace, "--prefix", prefix, "--yes");

        Assert.Equal((isRefused, isRefused ? before : ""), (run.Code != 0, (await node.QsAsync("scan", keyspace)).Output));
        Assert.Equal(0, (await node.QsAsync("delete", keyspace, "--prefix", prefix, "--yes", "--open-prefix")).Code);
        Assert.Equal("", (await node.QsAsync("scan", keyspace)).Output);
    }
}
