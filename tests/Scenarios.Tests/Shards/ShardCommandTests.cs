using System.Text.Json;
using System.Text.RegularExpressions;
using Quicksilver.Cli.Shards;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: each command of <c>qs region shard</c> works against real nodes. Method: a dry run on the shared cluster; the moves in a cluster of its own, whose
/// region eu has the nodes eu and eu-1.
/// </summary>
public sealed class ShardCommandTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>On a busy machine a node can miss a survey, and counts as dead then. Every command may be repeated.</summary>
    private static async Task<QsRun> RunAsync(LiveCluster cluster, string line, int code, string pattern)
    {
        QsRun? run = null;
        await Eventually.TrueAsync(
            async () =>
            {
                run = await cluster.QsAsync("eu", ["region", "shard", .. line.Split(' ')]).WaitAsync(Eventually.Deadline, Stop);
                return run.ExitCode == code && Regex.IsMatch(run.Output + run.Errors, pattern);
            },
            $"qs region shard {line} that exits with {code}", Stop, found: () => $"{run?.ExitCode}: {run?.Output}{run?.Errors}");
        return run!;
    }

    [Fact]
    public async Task Dry_run_passes_the_checks_of_real_nodes_and_writes_nothing()
    {
        await RunAsync(shared.Cluster, "set eu --owners eu --copies 1 --dry-run", 0, "(?s)eu: all -> 32 shards.*cannot rebuild a lost hub");
        await using var client = shared.Cluster.Connect("hub");
        Assert.Null(await client.Catalog.FindAsync(ShardTable.Keyspace.Value, ReadOptions.Linearizable, Stop));
    }

    [Fact(Explicit = true)]
    public async Task Qs_shards_a_region_moves_its_shards_and_restores_full_copies()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        cluster.Add("eu-1", like: "eu");
        await cluster.StartAsync("eu-1", Stop);
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("assets", cancellation: Stop);
        await client.Keyspace("assets").PutAsync("k", new byte[500], cancellation: Stop);
        await Eventually.TrueAsync(() => cluster["eu-1"].Status.Path is [{ Value: "eu" }, ..], "eu-1 that replicates from eu", Stop);

        Task<QsRun> QsAsync(string line, int code = 0, string pattern = "") => RunAsync(cluster, line, code, pattern);
        string Complete() => $"{cluster["eu"].Status.Shards!.Complete.Length} {cluster["eu-1"].Status.Shards!.Complete.Length}";
        Task CompleteAsync(string counts) => Eventually.TrueAsync(() => Complete() == counts, $"{counts} complete shards", Stop, found: Complete);

        await QsAsync("set eu --owners eu --copies 1 --shards 4");
        await QsAsync("status eu", pattern: @"eu +owner +4 of 4 .*\neu-1 +edge ");
        await QsAsync("replace eu eu eu-1");
        await CompleteAsync("0 4");
        await QsAsync("join eu eu");
        await CompleteAsync("2 2");

        // As a run of 'off' that has crashed leaves it.
        var rows = client.Keyspace(ShardTable.Keyspace.Value);
        var current = ShardRow.Of(await rows.GetAsync("eu", ReadOptions.Linearizable, Stop)).Table.Current;
        await rows.PutAsync("eu", new ShardTable(current, ShardLayout.Unsharded).ToBytes(), cancellation: Stop);
        Assert.Contains("qs region shard resume eu", (await QsAsync("leave eu eu-1", code: 1)).Errors, StringComparison.Ordinal);
        await QsAsync("cancel eu");
        Assert.Contains("No move is under way", (await QsAsync("resume eu")).Errors, StringComparison.Ordinal);

        await cluster.StopAsync("eu-1");
        Assert.Contains("still owns shards of region eu", (await cluster.QsAsync("eu", "node", "retire", "eu-1")).Errors, StringComparison.Ordinal);
        using var status = JsonDocument.Parse((await QsAsync("status --json", code: 6)).Output);
        Assert.Equal([0, 0, 1, 1], status.RootElement.GetProperty("completeCopies").EnumerateArray().Select(copies => copies.GetInt32()).Order());
        Assert.Equal("owner", status.RootElement.GetProperty("nodes")[0].GetProperty("shards").GetProperty("role").GetString());
        await QsAsync("leave eu eu-1");
        Assert.Equal(4, cluster["eu"].Status.Shards!.Complete.Length);
        await QsAsync("off eu");
        Assert.Null(await rows.GetAsync("eu", ReadOptions.Linearizable, Stop));
    }
}
