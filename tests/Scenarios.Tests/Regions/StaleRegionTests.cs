using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: in a paused or cut-off region, an application keeps reading and can tell that it is stale. Method: a cluster for each test,
/// with a proxy between eu and the hub.
/// </summary>
public sealed class StaleRegionTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("paused")]
    [InlineData("cut off")]
    public async Task Watches_and_tables_stay_open_and_say_that_their_region_is(string state)
    {
        await using var cluster = await StartAsync();
        await using var client = TableScenario.ClientAt(cluster.UrlOf("eu"));
        await using var table = await client.OpenAsync("rows");
        var reasons = new ConcurrentQueue<string?>();
        await using var orleans = cluster.Connect("eu");
        var watching = orleans.Keyspace("rows").WatchAsync(new() { Stale = reasons.Enqueue }, Stop)
            .Where(one => one is WatchEvent.Changed).Skip(1).AnyAsync(Stop);
        using var http = new HttpClient();
        using var lines = new StreamReader(await http.GetStreamAsync($"{cluster.UrlOf("eu")}/v1/rows?watch&stale", Stop));
        if (state == "paused")
        {
            await cluster.RunAsync("replication pause --region eu");
        }
        else
        {
            cluster.Network("eu").BlackHole();
        }

        await table.SaysAsync(state);
        await Eventually.TrueAsync(() => reasons.Any(why => $"{why}".Contains(state, StringComparison.Ordinal)), "a stale watch", Stop);
        await HasLineAsync(lines, state);
        cluster.Network("eu").Heal();
        await cluster.RunAsync("put rows a 2");
        await cluster.QsAsync("eu", "replication", "resume", "--node", "eu");

        await table.HasAsync("a", 2);
        await table.SaysAsync(null);
        await HasLineAsync(lines, "\"changes\"");

        // The first change can arrive before the node knows that it has caught up, so only a second one ends the watch.
        await Eventually.TrueAsync(() => reasons.Last() is null, "a current watch", Stop);
        await cluster.RunAsync("put rows a 3");
        Assert.True(await watching);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_table_passes_by_one_paused_node_but_stays_in_a_paused_region(bool isOverHttp)
    {
        await using var cluster = await StartAsync();
        cluster.Add("eu-1", like: "eu");
        await cluster.StartAsync("eu-1", Stop);
        await cluster.LevelAsync("eu-1", Stop);
        await using var client = TableScenario.ClientAt([.. new[] { "eu-1", "eu", "us" }.Select(node => isOverHttp ? cluster.UrlOf(node) : cluster.Gateway(node))]);
        await using var table = await client.OpenAsync("rows");
        await Eventually.TrueAsync(() => client.Readers is { HasSecondNode: true, Client.Connection.Hello.Node.Value: "eu-1" }, "two nodes", Stop);

        Assert.Equal(0, (await cluster.QsAsync("eu-1", "replication", "pause", "--node", "eu-1")).ExitCode);
        await cluster.RunAsync("put rows a 2");
        await table.HasAsync("a", 2);

        await cluster.RunAsync("replication pause --node eu", "put rows a 3");
        await Eventually.TrueAsync(() => client.Connection?.Hello.Region.Value == "us", "gets at the fallback", Stop);
        await table.SaysAsync("paused");
        Assert.Equal(2, table.Current["a"]);
    }

    [Fact]
    public async Task One_option_lets_a_writer_read_while_its_region_is_cut_off_and_the_error_names_it()
    {
        await using var cluster = await StartAsync();
        await using var strict = cluster.Connect("eu");
        await using var tolerant = new QuicksilverClient(
            new() { ConnectionString = cluster.UrlOf("eu"), Deadline = Eventually.Deadline, AllowStaleWhenCutOff = true },
            TimeProvider.System, NullLoggerFactory.Instance);
        var keys = tolerant.Keyspace("rows");
        await cluster.RunAsync("replication pause --region eu");
        await strict.Keyspace("rows").PutAsync("b", "1");
        await keys.PutAsync("a", "2");
        Assert.Equal("2", (await keys.GetAsync("a"))!.Text);

        await cluster.StopAsync("hub");

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => strict.Keyspace("rows").GetAsync("a").AsTask());
        Assert.Contains("AllowStaleWhenCutOff", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(("1", 1), ((await keys.GetAsync("a"))!.Text, await keys.ScanAsync().CountAsync()));
        await Assert.ThrowsAsync<QuicksilverException>(() => keys.GetAsync("a", ReadOptions.AtLeast(tolerant.Session!.Value.Position)).AsTask());
        await using var table = await strict.OpenAsync("rows");
        Assert.Equal(1, table.Current["a"]);
    }

    private static Task HasLineAsync(StreamReader lines, string text) =>
        Eventually.TrueAsync(async () => (await lines.ReadLineAsync(Stop))!.Contains(text, StringComparison.Ordinal), text, Stop);

    private static async Task<LiveCluster> StartAsync()
    {
        var cluster = await LiveCluster.StartAsync(Stop, proxied: true);
        await cluster.RunAsync("keyspace create rows", "put rows a 1");
        await cluster.LevelAsync("eu", Stop);
        return cluster;
    }
}
