using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an edge adds the last writes of a lost hub to its backup, and a restore keeps the newest shard tables. Method: a live cluster
/// whose tables are written as rows. They name owners that do not run, so eu is an edge.
/// </summary>
public sealed class RestoredLayoutTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Backup => _directory.Sub("backup");

    private static ShardLayout OwnedBy(string owner) => new(Subscription.All, [[NodeId.Parse(owner)]]);

    [Fact]
    public async Task An_edge_completes_the_backup_and_a_restore_to_any_revision_keeps_the_newest_shard_tables()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var client = cluster.Connect("hub");
        var (shop, tables) = (client.Keyspace("shop"), client.Keyspace(ShardTable.Keyspace.Value));
        await client.Catalog.CreateAsync("shop", cancellation: Stop);
        var unsharded = (await shop.PutAsync("k", new byte[500], cancellation: Stop)).Revision;
        Assert.Equal(0, (await cluster.QsAsync("hub", "backup", Backup)).ExitCode);

        await client.Catalog.CreateAsync(ShardTable.Keyspace.Value, cancellation: Stop);
        await tables.PutAsync("us", new ShardTable(OwnedBy("us")).ToBytes(), cancellation: Stop);
        var beforeReplace = (await tables.PutAsync("eu", new ShardTable(OwnedBy("eu-dead")).ToBytes(), cancellation: Stop)).Revision;
        await tables.DeleteAsync("us", cancellation: Stop);
        var moving = new ShardTable(OwnedBy("eu-1"), OwnedBy("eu-2")).ToBytes();
        await tables.PutAsync("eu", moving, cancellation: Stop);
        var last = (await shop.PutAsync("last", new byte[500], cancellation: Stop)).Revision;
        await cluster.LevelAsync("eu", Stop);
        await cluster.StopAsync("hub");

        Assert.Contains($"backed up to revision {last} ", (await cluster.QsAsync("eu", "backup", Backup)).Output, StringComparison.Ordinal);
        Assert.Contains($"Prepared the restore of revision {last} ", await RestoreAsync("all"), StringComparison.Ordinal);
        Assert.Matches(
            "(?s)kept a later shard table: region eu has the owners eu-1, .*'qs region shard resume eu'.*region us is not sharded",
            await RestoreAsync("replaced", "--at", $"{beforeReplace}", "--ignore-revocations"));
        Assert.Contains("region eu is not sharded in the copy", await RestoreAsync("copy", "--copy"), StringComparison.Ordinal);
        Assert.Equal([new("eu", null)], KeptChanges.Layouts.Read(Path.Combine(_directory.Sub("copy"), BackupReader.RestoreDirectory)));

        await RestoreAsync("new", "--at", $"{unsharded}");
        cluster.Change("hub", settings => settings with { DataDirectory = _directory.Sub("new") });
        await cluster.StartAsync("hub", Stop);
        await cluster.LevelAsync("eu", Stop);
        await using var edge = cluster.Connect("eu");
        Assert.Equal(moving, (await edge.Keyspace(ShardTable.Keyspace.Value).GetAsync("eu", cancellation: Stop))!.Value.ToArray());
        Assert.Null(await edge.Keyspace("shop").GetAsync("last", cancellation: Stop));
    }

    private async Task<string> RestoreAsync(string data, params string[] options)
    {
        var run = await QsRun.StartAsync(["restore", "--accept-loss", Backup, _directory.Sub(data), .. options]);
        Assert.Equal(0, run.ExitCode);
        Assert.Equal("", run.Errors);
        return run.Output;
    }

    public void Dispose() => _directory.Dispose();
}
