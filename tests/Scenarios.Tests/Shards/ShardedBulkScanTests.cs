namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a scan in a sharded region has all of a bulk transaction or none. Method: as in <see cref="BulkScanTests"/>.</summary>
[Collection(Sharded.Name)]
public sealed class ShardedBulkScanTests(ShardedCluster sharded)
{
    [Fact]
    public async Task A_scan_at_a_node_without_values_finishes_with_the_old_list()
    {
        await sharded.HealAsync();
        await sharded.Hub.Catalog.CreateAsync("s-bulk-scan", cancellation: TestContext.Current.CancellationToken);
        await WriteAsync("0");
        Assert.Equal("0", await BulkScanTests.ScanAsync(sharded.AtEdge.Keyspace("s-bulk-scan"), new(), () => WriteAsync("1")));

        async Task WriteAsync(string version)
        {
            await BulkScanTests.WriteAsync(sharded.Hub.Keyspace("s-bulk-scan"), version, valueChars: 200);
            await sharded.LevelAsync();
        }
    }
}
