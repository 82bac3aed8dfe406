using System.Text.RegularExpressions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an operator who runs what <c>qs status</c> advises gets a healthy cluster. Method: real nodes in one fault after the other; each advised
/// command is taken from the output and run as it is. A soak test, because each look at a dead node takes 5 s.
/// </summary>
public sealed class AdviceScenarioTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static async Task<string> StatusAsync(LiveCluster cluster, int code, string pattern)
    {
        QsRun? run = null;
        await Eventually.TrueAsync(
            async () => (run = await cluster.QsAsync("hub", "status")).ExitCode == code && Regex.IsMatch(run.Errors, pattern),
            $"qs status that exits with {code} and says {pattern}", Stop, found: () => $"{run?.ExitCode}: {run?.Output}{run?.Errors}");
        return run!.Errors;
    }

    private static async Task<QsRun> RunAsync(LiveCluster cluster, string line)
    {
        var run = await cluster.QsAsync("hub", line.Split(' ')).WaitAsync(Eventually.Deadline, Stop);
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        return run;
    }

    private static async Task FollowAsync(LiveCluster cluster, int code, string command)
    {
        var advised = $"'qs ({command}[^']*)'";
        await RunAsync(cluster, Regex.Match(await StatusAsync(cluster, code, advised), advised).Groups[1].Value);
    }

    [Fact(Explicit = true)]
    public async Task Advice_ends_a_pause_finishes_a_move_and_replaces_a_dead_owner()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        cluster.Add("eu-1", like: "eu");
        await cluster.StartAsync("eu-1", Stop);
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("assets", cancellation: Stop);
        await client.Keyspace("assets").PutAsync("k", new byte[500], cancellation: Stop);
        await cluster.LevelAsync("eu-1", Stop);
        await Eventually.TrueAsync(
            async () => (await cluster.QsAsync("hub", "replication", "pause", "--node", "eu-1")).ExitCode == 0, "a paused node", Stop);

        Assert.Contains("eu-1 was left out", (await RunAsync(cluster, "region shard set eu --owners eu --copies 1")).Errors, StringComparison.Ordinal);
        await FollowAsync(cluster, 0, "replication resume");

        // As a command that has crashed leaves it.
        var rows = client.Keyspace(ShardTable.Keyspace.Value);
        var next = new ShardLayout(Subscription.All, [[NodeId.Parse("eu")]]);
        Assert.True(ShardTable.TryParse((await rows.GetAsync("eu", cancellation: Stop))!.Value.Span, out var table, out _));
        await rows.PutAsync("eu", (table with { Next = next }).ToBytes(), cancellation: Stop);
        await FollowAsync(cluster, 0, "region shard resume");

        await cluster.StopAsync("eu");
        Assert.DoesNotContain("retire", await StatusAsync(cluster, 6, "no complete copy"), StringComparison.Ordinal);
        await RunAsync(cluster, "node retire eu");
        await FollowAsync(cluster, 6, "region shard replace");
        Assert.DoesNotContain("shard", await StatusAsync(cluster, 0, ""), StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task Two_running_nodes_of_one_name_are_both_found()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        cluster.Add("twin", like: "eu");
        cluster.Change("twin", settings => settings with { NodeId = NodeId.Parse("eu") });
        await cluster.StartAsync("twin", Stop);
        await StatusAsync(cluster, 6, "2 running nodes are named eu, at ");
    }
}
