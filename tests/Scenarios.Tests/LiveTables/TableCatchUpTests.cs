using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a table reaches a revision that changes none of its keys without the progress of its watch, and its start outlasts a snapshot.
/// Method: real nodes. The seconds between two reports of progress would add up to far more than the deadline of a test.
/// </summary>
public sealed class TableCatchUpTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Theory]
    [InlineData("http")]
    [InlineData("gateway")]
    [InlineData("embedded")]
    public async Task A_table_reaches_the_revisions_of_other_prefixes_and_keyspaces(string path)
    {
        var name = $"catch-up-{path}";
        await Cluster.RunAsync($"keyspace create {name}", $"keyspace create {name}-other");
        using var directory = new TempDirectory();
        await using var replica = path == "embedded" ? await StartReplicaAsync(directory, Cluster.Gateway("hub"), name) : null;
        await using var client = TableScenario.ClientAt(path == "http" ? Cluster.UrlOf("eu") : Cluster.Gateway("eu"));
        await using var writer = Cluster.Connect("hub");
        await using var table = await OpenAsync((IQuicksilverClient?)replica ?? client, name);

        await CatchUpAsync(table, writer, name);
    }

    [Fact]
    public async Task Many_callers_share_their_requests_and_a_reached_revision_needs_none()
    {
        await Cluster.RunAsync("keyspace create catch-up-many");
        await using var writer = Cluster.Connect("hub");
        await using var link = new ObservedLink(writer);
        await using var client = link.NewClient();
        await using var table = await OpenAsync(client, "catch-up-many");
        var (revision, before) = ((await writer.Keyspace("catch-up-many").PutAsync("b/k", "1")).Revision, link.Requests);

        await Task.WhenAll(Enumerable.Range(0, 1_000).Select(_ => table.WaitForAsync(revision, Stop).AsTask()));

        Assert.InRange(link.Requests - before, 0, 4);
        Assert.True(table.WaitForAsync(revision, Stop).AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public async Task The_second_node_answers_for_one_that_lags_and_a_restore_ends_the_wait()
    {
        using var directory = new TempDirectory();
        await using var cluster = LiveCluster.Create(1, proxied: false, settings => settings);
        cluster.Add("eu-1", like: "eu");
        foreach (var node in new[] { "hub", "eu", "eu-1" })
        {
            await cluster.StartAsync(node, Stop);
        }

        await cluster.RunAsync("keyspace create rows", "keyspace create rows-other", "keyspace create staged");
        await using var writer = cluster.Connect("hub");
        await using var client = TableScenario.ClientAt(cluster.UrlOf("eu-1"), cluster.UrlOf("eu"));
        await using var table = await OpenAsync(client, "rows");
        await Eventually.TrueAsync(() => client.Readers.HasSecondNode, "a second node", Stop);
        var first = client.Readers.Client.Connection!.Hello.Node;
        await cluster.RunAsync($"replication pause --node {first} --for 10m");
        await CatchUpAsync(table, writer, "rows");

        await cluster.RunAsync($"replication resume --node {first}");
        await cluster.RunAsync($"backup {directory.Sub("backup")}", "rollout set staged --ring eu --bake 1h --quiet 0");
        await using var staged = await OpenAsync(writer, "staged");
        var lost = staged.WaitForAsync((await writer.Keyspace("staged.next").PutAsync("a/k", "1")).Revision, Stop).AsTask();
        await cluster.StopAsync("hub");
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", directory.Sub("backup"), directory.Sub("restored"))).ExitCode);
        cluster.Change("hub", settings => settings with { DataDirectory = directory.Sub("restored") });
        await cluster.StartAsync("hub", Stop);

        var error = await Assert.ThrowsAsync<QuicksilverException>(() => lost.WaitAsync(Eventually.Deadline, Stop));
        Assert.Equal(QuicksilverErrorCode.ForeignPosition, error.Code);
        var put = await writer.Keyspace("staged").PutAsync("a/k", "2");
        Assert.Equal(2, (await staged.WaitForAsync(put.Revision, Stop))["a/k"]);
    }

    [Fact]
    public async Task The_start_of_a_table_waits_while_the_snapshot_of_its_keyspace_arrives()
    {
        const int Rows = 60;
        await Cluster.RunAsync("keyspace create snapshot-old", "keyspace create snapshot-new");
        await using var writer = Cluster.Connect("hub");
        var (random, value) = (new Random(1), new byte[100_000]);
        for (var i = 0; i < Rows; i++)
        {
            random.NextBytes(value);
            await writer.Keyspace("snapshot-new").PutAsync($"{i}", value);
        }

        using var directory = new TempDirectory();
        await using var network = new TcpProxy(Cluster.SettingsOf("hub").Ports.Gateway);
        await (await StartReplicaAsync(directory, network.Address, "snapshot-old")).DisposeAsync();
        network.Set(ProxyMode.Open, ProxyMode.Open, bytesPerSecond: 400_000);
        await using var replica = await StartReplicaAsync(directory, network.Address, "snapshot-old", "snapshot-new");
        await Eventually.TrueAsync(() => replica.Status?.Copy is not null, "the start of the snapshot", Stop);

        await using var table = await replica.Keyspace("snapshot-new").OpenTableAsync<byte[]>(new() { StartTimeout = TimeSpan.FromSeconds(12) }, Stop);

        Assert.Equal(Rows, table.Current.Count);
    }

    private static async Task CatchUpAsync(LiveTable<int> table, QuicksilverClient writer, string name)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        limit.CancelAfter(Eventually.Deadline);
        var distant = table.WaitForAsync(new(long.MaxValue), limit.Token).AsTask();
        for (var i = 0; i < 15; i++)
        {
            // The first of these revisions changes the table, and the state of the second must have that change.
            var before = table.Current.Revision;
            await writer.Keyspace(name).PutAsync("a/k", $"{i}");
            await WaitAsync(name);
            var change = table.GetChangeToken();
            await WaitAsync(name);
            await WaitAsync($"{name}-other");
            Assert.False(change.HasChanged);

            async Task WaitAsync(string written)
            {
                var revision = (await writer.Keyspace(written).PutAsync("b/k", $"{i}")).Revision;
                Assert.True(table.Current.Revision >= before);
                var state = await table.WaitForAsync(revision, limit.Token);
                Assert.Equal((i, true), (state["a/k"], state.Revision >= revision));
                before = state.Revision;
            }
        }

        await limit.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => distant);
    }

    private static Task<LiveTable<int>> OpenAsync(IQuicksilverClient client, string name) =>
        client.Keyspace(name).OpenTableAsync<int>(new() { Prefix = "a/", StartTimeout = Eventually.Deadline }, Stop);

    private static async Task<QuicksilverReplica> StartReplicaAsync(TempDirectory directory, string upstream, params string[] keyspaces)
    {
        var options = new QuicksilverReplicaOptions
        {
            NodeId = keyspaces[0], Region = "eu", DataDirectory = directory.Path, StartTimeout = Eventually.Deadline, Upstreams = { upstream },
        };
        Array.ForEach(keyspaces, options.Keyspaces.Add);
        var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(Stop);
        return replica;
    }
}
