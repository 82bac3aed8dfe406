using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the pages of a scan have all of a bulk transaction or none of it. Method: a list is replaced between two pages, and the nodes
/// keep or lose their earlier Views.
/// </summary>
public sealed class BulkScanTests(SharedCluster shared)
{
    private const int Keys = 3_000;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    /// <summary>Writes a version of a list. Its many conditions make it a bulk transaction, unless it is the first.</summary>
    internal static async Task WriteAsync(IKeyspace keyspace, string version, string prefix = "list/", int valueChars = 0)
    {
        var stored = await keyspace.ScanKeysAsync(new() { PrefixText = prefix }, Stop).ToListAsync(Stop);
        var result = await keyspace.CommitAsync(
            [.. stored.Select(row => Condition.RevisionIs(row.Key, row.Revision))],
            [.. Enumerable.Range(0, Keys).Select(i => Mutation.Put($"{prefix}{i:d4}", version.PadRight(valueChars)))], cancellation: Stop);
        Assert.Equal(CommitStatus.Committed, result.Status);
    }

    /// <summary>The one version that a whole scan has returned.</summary>
    /// <param name="meanwhile">Runs after the first page.</param>
    internal static async Task<string> ScanAsync(IKeyspace keyspace, ScanOptions options, Func<Task> meanwhile)
    {
        List<string> versions = [];
        await foreach (var row in keyspace.ScanAsync(options with { PrefixText = "list/" }, Stop))
        {
            versions.Add(row.Entry.Text.TrimEnd());
            await (versions.Count == 1 ? meanwhile() : Task.CompletedTask);
        }

        Assert.Equal(Keys, versions.Count);
        return Assert.Single(versions.Distinct());
    }

    private static async Task<IKeyspace> CreateAsync(QuicksilverClient client, string name)
    {
        await client.Catalog.CreateAsync(name, cancellation: Stop);
        await WriteAsync(client.Keyspace(name), "0");
        return client.Keyspace(name);
    }

    private async Task LoseViewsAsync(params string[] nodes)
    {
        await Cluster.LevelAsync("eu", Stop);
        Array.ForEach(nodes, node => Cluster[node].Store.ScanViews.Clear());
    }

    [Theory]
    [InlineData("hub")]
    [InlineData("eu")]
    public async Task A_scan_finishes_with_the_old_list_although_its_session_has_written_the_new_one(string region)
    {
        await using var client = Cluster.Connect(region);
        var keyspace = await CreateAsync(client, $"bulk-scan-{region}");
        ReadOptions[] reads = [ReadOptions.Session, ReadOptions.Session, ReadOptions.Eventual, ReadOptions.Linearizable];
        foreach (var (version, read) in reads.Index())
        {
            await Cluster.LevelAsync(region, Stop);
            Assert.Equal($"{version}", await ScanAsync(keyspace, new() { Read = read, Reverse = version == 1 }, async () =>
            {
                await WriteAsync(keyspace, "between");
                await WriteAsync(keyspace, $"{version + 1}");
                await Cluster.LevelAsync(region, Stop);
            }));
        }
    }

    [Fact]
    public async Task A_region_without_the_earlier_view_asks_the_hub_and_a_page_that_neither_has_is_refused()
    {
        await using var client = Cluster.Connect("eu");
        var keyspace = await CreateAsync(client, "bulk-scan-lost");
        Assert.Equal("0", await ScanAsync(keyspace, new(), () => ReplaceAsync("1", "eu")));

        var refused = await Assert.ThrowsAsync<QuicksilverException>(
            () => ScanAsync(keyspace, new(), () => ReplaceAsync("2", "eu", "hub")));
        Assert.Equal(QuicksilverErrorCode.TooOld, refused.Code);
        Assert.EndsWith("Start the scan again, without a cursor.", refused.Message, StringComparison.Ordinal);

        // A watch repairs its pages, so it needs no earlier View.
        var (rows, isFirst) = (new Dictionary<Key, Entry>(), true);
        var events = keyspace.WatchAsync(new() { WithInitialState = true }, Stop);
        await foreach (var told in events.TakeWhile(told => told is not WatchEvent.Loaded))
        {
            Assert.IsType<WatchEvent.Loading>(told).Changes.ApplyTo(rows);
            await (isFirst ? ReplaceAsync("3", "eu", "hub") : Task.CompletedTask);
            isFirst = false;
        }

        Assert.Equal(Enumerable.Repeat("3", Keys), rows.Values.Select(entry => entry.Text));

        async Task ReplaceAsync(string version, params string[] losing)
        {
            await WriteAsync(keyspace, version);
            await LoseViewsAsync(losing);
        }
    }

    [Fact]
    public async Task A_bulk_transaction_of_other_keys_does_not_disturb_a_scan()
    {
        await using var client = Cluster.Connect("eu");
        var keyspace = await CreateAsync(client, "bulk-scan-other");
        foreach (var prefix in new[] { "a/", "z/" })
        {
            await WriteAsync(keyspace, "0", prefix);
            Assert.Equal("0", await ScanAsync(keyspace, new(), async () =>
            {
                await WriteAsync(keyspace, "1", prefix);
                await LoseViewsAsync("eu", "hub");
            }));
        }
    }

    [Fact]
    public async Task A_cursor_of_the_HTTP_port_continues_the_old_list_at_any_node_and_then_is_gone()
    {
        await using var client = Cluster.Connect("hub");
        var keyspace = await CreateAsync(client, "bulk-scan-http");
        await WriteAsync(keyspace, "1");
        using var http = new HttpClient();
        string UrlAt(string node) => $"http://127.0.0.1:{Cluster.HttpPort(node)}/v1/bulk-scan-http?limit=10";
        var cursor = (await http.GetFromJsonAsync<JsonElement>(UrlAt("hub"), Stop)).GetProperty("cursor").GetString();
        await WriteAsync(keyspace, "2");
        await Cluster.LevelAsync("eu", Stop);

        var next = new Uri($"{UrlAt("eu")}&cursor={cursor}");
        var rows = (await http.GetFromJsonAsync<JsonElement>(next, Stop)).GetProperty("entries").EnumerateArray();
        Assert.Equal(Enumerable.Repeat("1", 10), rows.Select(row => row.GetProperty("value").GetString()));
        await LoseViewsAsync("eu", "hub");
        using var refused = await http.GetAsync(next, Stop);
        Assert.Equal(HttpStatusCode.Gone, refused.StatusCode);
    }

    [Fact]
    public async Task A_scan_of_an_embedded_replica_finishes_with_the_old_list()
    {
        await using var client = Cluster.Connect("hub");
        var keyspace = await CreateAsync(client, "bulk-scan-embedded");
        using var directory = new TempDirectory();
        var options = new QuicksilverReplicaOptions
        {
            NodeId = "bulk-scan", Region = "app", DataDirectory = directory.Path, HotRows = LiveCluster.HotRows,
            Deadline = Eventually.Deadline, Patience = Eventually.Deadline, StartTimeout = Eventually.Deadline,
            Upstreams = { Cluster.Gateway("hub") }, Keyspaces = { "bulk-scan-embedded" },
        };
        await using var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(Stop);
        await ReachAsync();
        Assert.Equal("0", await ScanAsync(replica.Keyspace("bulk-scan-embedded"), new(), async () =>
        {
            await WriteAsync(keyspace, "1");
            await ReachAsync();
            await LoseViewsAsync("hub");
        }));

        Task ReachAsync() => Eventually.TrueAsync(() => replica.Status!.Position.Covers(client.Session!.Value.Position), "the list", Stop);
    }
}
