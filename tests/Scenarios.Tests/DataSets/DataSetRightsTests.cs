using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: imports and sizes tell a caller nothing of keys that it may not read. Method: a limited cluster.</summary>
public sealed class DataSetRightsTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_caller_that_may_only_write_writes_every_row_and_learns_nothing()
    {
        await using var client = await ConnectAsync("blind", "--write", "blind");
        var keys = client.Keyspace("blind");
        var rows = ReplaceTests.Rows(3);
        var first = await keys.ReplaceAsync(rows, new() { KeepMissing = true }, Stop);
        var second = await keys.ReplaceAsync(rows, new() { KeepMissing = true }, Stop);
        Assert.Equal((3, 3, true), (first.Changed, second.Changed, second.Revision > first.Revision));

        Func<Task>[] questions =
        [
            () => keys.ReplaceAsync(rows, cancellation: Stop),
            () => keys.ReplaceAsync(rows, new() { KeepMissing = true, DryRun = true }, Stop),
            () => keys.GetSizeAsync(cancellation: Stop).AsTask(),
        ];
        foreach (var ask in questions)
        {
            Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(ask)).Code);
        }
    }

    [Fact]
    public async Task The_rights_to_a_prefix_are_enough_to_replace_it_and_show_only_its_size()
    {
        await using var client = await ConnectAsync("part", "--read", "part/k", "--write", "part/k", "--open-prefix");
        await limited.QsAsync("put", "part", "secret", "value");
        var keys = client.Keyspace("part");
        await keys.ReplaceAsync(ReplaceTests.Rows(1_000), new() { Prefix = "k" }, Stop);
        Assert.Equal(997, (await keys.ReplaceAsync(ReplaceTests.Rows(3), new() { Prefix = "k", MaxDeletes = 997 }, Stop)).Deleted);

        Assert.Equal("part\t4 keys\t20 bytes\n", await limited.QsAsync("keyspace", "size", "part"));
        Assert.Equal(new(3, 9, true), await keys.GetSizeAsync(cancellation: Stop));
        Assert.Equal(new(1, 3, true), await keys.GetSizeAsync("k1", ReadOptions.Linearizable, Stop));
        await Assert.ThrowsAsync<QuicksilverException>(() => keys.GetSizeAsync("s", cancellation: Stop).AsTask());
    }

    private async Task<QuicksilverClient> ConnectAsync(string name, params string[] rights)
    {
        limited.AddApplication(name);
        await limited.QsAsync("keyspace", "create", name);
        await limited.QsAsync(["access", "add", name, .. rights]);
        return limited.Connect(name, "hub");
    }
}
