using System.Buffers;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.ShardedCluster;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a sharded region serves what any source has, and otherwise fails the read: it never answers with an older value or that the key is absent.
/// Method: the sharded cluster, whose nodes are stopped and whose link to the hub is cut.
/// </summary>
[Collection(Sharded.Name)]
public sealed class ShardFailureTests(ShardedCluster sharded) : IAsyncLifetime
{
    /// <summary>For a read that must fail.</summary>
    private static readonly ReadOptions Briefly = new() { Deadline = TimeSpan.FromMilliseconds(200) };

    private readonly QuicksilverClient _client = sharded.AtEdge;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => sharded.Cluster;

    public async ValueTask InitializeAsync() => await sharded.HealAsync();

    public ValueTask DisposeAsync() => default;

    private static async Task AssertReadsAsync(IKeyspace keyspace, string[] keys, string version = "first") =>
        Assert.Equal(keys.Select(key => ValueOf(key, version)), (await keyspace.GetManyAsync([.. keys.Select(key => (Key)key)], cancellation: Stop)).Select(entry => entry?.Text));

    /// <summary>After an outage of more than a second, reads fail at once until the link to the source has reconnected.</summary>
    private static async Task AssertReadsAgainAsync(IKeyspace keyspace, string key)
    {
        await Eventually.TrueAsync(
            async () => await Record.ExceptionAsync(() => keyspace.GetAsync(key, cancellation: Stop).AsTask())
                is not QuicksilverException { Code: QuicksilverErrorCode.Unavailable },
            "a source of the value", Stop);
        await AssertReadsAsync(keyspace, [key]);
    }

    /// <summary>Reads all keys, and leaves the cache of the edge empty.</summary>
    private async Task AssertScansAsync(IKeyspace keyspace, string[] changed)
    {
        var values = await keyspace.ScanAsync(cancellation: Stop).Select(row => row.Entry.Text).ToListAsync(Stop);
        Assert.Equal(Keys.Select(key => ValueOf(key, changed.Contains(key) ? "second" : "first")), values);
        Cluster[Edge].Store.Cache.Delete();
    }

    /// <summary>No attempt has an answer. On a busy machine some time out before the node has told why.</summary>
    private static Task AssertUnavailableAsync(Func<Task> read, string reason)
    {
        QuicksilverException? failure = null;
        return Eventually.TrueAsync(
            async () => (failure = await Assert.ThrowsAsync<QuicksilverException>(read)).Code == QuicksilverErrorCode.Unavailable && failure.Message.Contains(reason, StringComparison.Ordinal),
            $"a read that fails with '{reason}'", Stop, found: () => failure);
    }

    /// <summary>One story, because each start of a node costs most of a second.</summary>
    [Fact]
    public async Task The_edge_serves_what_a_running_owner_or_the_upstream_has_while_owners_fail_one_by_one()
    {
        await sharded.CreateAgedAsync("s-down");
        var (keyspace, ofBoth) = (_client.Keyspace("s-down"), await sharded.KeysOfAsync("s-down", "eu-1", "eu-2"));
        await sharded.Hub.Keyspace("s-down").DeleteAsync(ofBoth[0], cancellation: Stop);
        await sharded.LevelAsync();
        await Cluster.StopAsync("eu-2");

        // For eu-2 the first of these keys is absent, and the second one has its old value.
        var missed = ofBoth[..2];
        await sharded.WriteAsync("s-down", missed, "second");
        await sharded.AgeAsync();
        sharded.CutOff();
        await AssertScansAsync(keyspace, missed);

        var cached = Keys.Except(ofBoth).ToArray();
        await RestartEdgeAsync(keyspace, cached, missed);
        await Cluster.StopAsync("eu-1");
        await AskUpstreamAsync(keyspace, cached, ofBoth[2..^1]);

        sharded.CutOff();
        await Cluster.StartAsync("eu-2", Stop);
        await AssertReadsAgainAsync(keyspace, ofBoth[^1]);
        await AssertUnavailableAsync(async () => await keyspace.GetAsync(missed[0], Briefly, Stop), "The key exists");
        await AssertUnavailableAsync(async () => await keyspace.GetAsync(missed[1], ReadOptions.Eventual with { Deadline = Briefly.Deadline }, Stop), "The key exists");
        await AssertUnavailableAsync(async () => await keyspace.ScanPageAsync(new() { Read = Briefly }, default, Stop), "The key exists");
        await AssertLoadIsRefusedAsync("s-down");

        await sharded.HealAsync();
        await AssertScansAsync(keyspace, missed);
        Assert.Equal(await sharded.KeysOfAsync("s-down", "eu-2"), sharded.KeptKeysOf("eu-2", "s-down"));
    }

    /// <summary>The node does not retry until its deadline, which is as long as the patience of the test.</summary>
    private async Task AssertLoadIsRefusedAsync(string keyspace)
    {
        using var certificate = X509Certificate2.CreateFromPemFile(sharded.Certificate, sharded.PathOf("ca/app.key"));
        using var http = new HttpClient(new SocketsHttpHandler
        {
            SslOptions = new() { ClientCertificates = [certificate], RemoteCertificateValidationCallback = (_, _, _, _) => true },
        });
        http.Timeout = TimeSpan.FromSeconds(30);
        using var response = await http.GetAsync(new Uri($"https://127.0.0.1:{Cluster.HttpPort(Edge)}/v1/{keyspace}?watch&initial"), Stop);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Contains("The key exists", await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    /// <summary>The edge keeps its cache, and reaches the owners that it knew.</summary>
    private async Task RestartEdgeAsync(IKeyspace keyspace, string[] cached, string[] changed)
    {
        await AssertReadsAsync(keyspace, cached);
        await Cluster.StopAsync(Edge);
        await Cluster.StartAsync(Edge, Stop);
        await AssertReadsAsync(keyspace, cached);
        Assert.Equal(0, sharded.CountsOf(Edge).Sources.Owner);
        await AssertScansAsync(keyspace, changed);
        await AssertReadsAsync(keyspace, cached);
    }

    /// <summary>The upstream answers for shards without a running owner, and gets that wait for it hold up no others.</summary>
    private async Task AskUpstreamAsync(IKeyspace keyspace, string[] cached, string[] orphans)
    {
        sharded.Reconnect();
        var before = sharded.CountsOf(Edge).Sources.Upstream;
        await AssertReadsAgainAsync(keyspace, orphans[0]);
        Assert.True(sharded.CountsOf(Edge).Sources.Upstream > before);

        // More misses than a client has calls in flight, before the hits and between them.
        Cluster.Network("eu").BlackHole();
        Task<Entry?> GetAsync(string key) => keyspace.GetAsync(key, cancellation: Stop).AsTask();
        var (slow, hits, misses) = (orphans[1..], new List<Task<Entry?>>(), new List<Task<Entry?>>());
        foreach (var key in cached)
        {
            misses.AddRange(slow.Skip(misses.Count).Take(3).Select(GetAsync).ToList());
            hits.Add(GetAsync(key));
        }

        Assert.Equal(cached.Select(key => ValueOf(key)), (await Task.WhenAll(hits)).Select(entry => entry!.Text));
        Assert.Null(await GetAsync("absent"));
        Assert.DoesNotContain(misses, miss => miss.IsCompleted);
        Cluster.Network("eu").Heal();
        Assert.Equal(slow.Select(key => ValueOf(key)), (await Task.WhenAll(misses)).Select(entry => entry!.Text));
    }

    [Fact]
    public async Task Cut_off_an_edge_that_lags_the_owners_catches_up_with_them_for_a_read()
    {
        await sharded.CreateAgedAsync("s-uneven");
        var keys = await sharded.KeysOfAsync("s-uneven", "eu-1", "eu-2");
        await Task.WhenAll(Owners.Select(owner => sharded.PinAsync(owner, Cluster.Network("eu").Address)));
        await sharded.PinAsync(Edge, Cluster.Gateway("eu"));

        // The source of the edge applies nothing. The other owners replace the old values, which are in no log.
        using (new HeldStore(Cluster["eu"].Store))
        {
            await sharded.WriteAsync("s-uneven", keys, "second");
            await Task.WhenAll(Owners[1..].Select(owner => Cluster.LevelAsync(owner, Stop)));
            sharded.CutOff();
            sharded.ContextOf(Edge).Steering!.Unpin("test");
            await AssertReadsAsync(_client.Keyspace("s-uneven"), keys, "second");
        }
    }

    [Fact]
    public async Task Watch_and_history_beyond_the_own_log_need_the_upstream()
    {
        await sharded.CreateAgedAsync("s-past");
        var keyspace = _client.Keyspace("s-past");
        var start = (await keyspace.WatchAsync(cancellation: Stop).FirstAsync(Stop)).Cursor;
        var second = await sharded.WriteAsync("s-past", ["k00"], "second");
        var later = (await keyspace.WatchAsync(new() { From = start }, Stop).OfType<WatchEvent.Changed>().FirstAsync(Stop)).Cursor;
        await sharded.AgeAsync(withHub: false);
        var third = await sharded.WriteAsync("s-past", ["k00"], "third");
        await sharded.LevelAsync();
        sharded.CutOff();

        var changed = await keyspace.WatchAsync(new() { From = later }, Stop).OfType<WatchEvent.Changed>().FirstAsync(Stop);
        Assert.Equal(ValueOf("k00", "third"), Assert.IsType<Change.Put>(changed.Changes[0]).Entry.Text);
        Assert.Equal(ValueOf("k00", "third"), (await keyspace.History.GetAsync("k00", third, Stop))!.Text);
        Assert.Equal(ValueOf("k01"), (await keyspace.History.GetAsync("k01", second, Stop))!.Text);

        await using var hasty = sharded.Connect(Briefly.Deadline!.Value, Edge);
        QuicksilverException? trouble = null;
        var watched = hasty.Keyspace("s-past").WatchAsync(new() { From = start, Trouble = e => trouble = e }, Stop).OfType<WatchEvent.Changed>().FirstAsync(Stop).AsTask();
        await Eventually.TrueAsync(() => trouble?.Message.Contains("is unreachable", StringComparison.Ordinal) == true, "a watch that needs the hub", Stop, found: () => trouble);
        await AssertUnavailableAsync(async () => await hasty.Keyspace("s-past").History.GetAsync("k00", second, Stop), "did not answer");
        Assert.False(watched.IsCompleted);
        await sharded.HealAsync();
        Assert.Equal((second, ValueOf("k00", "second")), ((await watched).Revision, (await keyspace.History.GetAsync("k00", second, Stop))!.Text));
    }

    [Fact(Explicit = true)]
    public async Task After_a_restore_unchanged_values_stay_and_a_revision_that_is_used_again_has_its_new_value()
    {
        await sharded.CreateAgedAsync("s-restore");
        var keyspace = _client.Keyspace("s-restore");
        var (backup, restored) = (sharded.PathOf("backup"), sharded.PathOf("restored"));
        Assert.Equal(0, (await sharded.QsAsync("hub", "backup", backup)).ExitCode);
        var lost = await sharded.WriteAsync("s-restore", Keys[..30], "lost");

        // A move that the restored hub does not know of.
        await sharded.Hub.Keyspace(ShardTable.Keyspace.Value).PutAsync("eu", new ShardTable(sharded.Layout, LayoutOf(["eu-2", "eu-1"])).ToBytes(), cancellation: Stop);
        await sharded.SettleAsync();
        await AssertReadsAsync(keyspace, Keys[..30], "lost");
        await AssertReadsAsync(keyspace, Keys[30..]);

        sharded.CutOff();
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", backup, restored)).ExitCode);
        await sharded.RestartAsync("hub", settings => settings with { DataDirectory = restored });
        Assert.Equal(lost, await sharded.WriteAsync("s-restore", Keys[..30], "anew"));
        await sharded.HealAsync();
        foreach (var owner in Owners)
        {
            Assert.Equal(await sharded.KeysOfAsync("s-restore", owner), sharded.KeptKeysOf(owner, "s-restore"));
        }

        var before = sharded.CountsOf(Edge).Sources;
        await AssertReadsAsync(keyspace, Keys[..30], "anew");
        await AssertReadsAsync(keyspace, Keys[30..]);
        Assert.Equal(before with { Cache = before.Cache + 30, Owner = before.Owner + 30 }, sharded.CountsOf(Edge).Sources);
        Assert.All(Region, node => Assert.Equal(0, sharded.CountsOf(node).Mismatches));
    }

    [Fact]
    public async Task A_partial_replica_with_the_table_and_the_sharded_keyspaces_is_an_owner()
    {
        await sharded.CreateAgedAsync("s-of-partial");
        await sharded.CreateAgedAsync("elsewhere");
        Assert.Equal(await sharded.KeysOfAsync("s-of-partial", "eu-2"), sharded.KeptKeysOf("eu-2", "s-of-partial"));
        await using var client = sharded.Connect("eu-2");
        await AssertReadsAsync(client.Keyspace("s-of-partial"), Keys);
        var refused = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Keyspace("elsewhere").GetAsync("k00", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.KeyspaceNotHeld, refused.Code);
    }

    [Fact(Explicit = true)]
    public async Task An_edge_that_stops_replicating_keyspaces_gets_them_back_as_stubs()
    {
        await sharded.CreateAgedAsync("s-partial");
        await sharded.RestartAsync(Edge, settings => settings with { Keyspaces = Patterns("s-partial", "quicksilver.*") });
        await Eventually.TrueAsync(() => Cluster[Edge].Status.Keyspaces is not null, "an edge with fewer keyspaces", Stop);
        await AssertReadsAsync(_client.Keyspace("s-partial"), Keys);
        Assert.Empty(sharded.KeptKeysOf(Edge, "s-partial"));
        var refused = await Assert.ThrowsAsync<QuicksilverException>(async () => await _client.Keyspace(BeforeTable).GetAsync("k00", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.KeyspaceNotHeld, refused.Code);

        await sharded.HealAsync();
        Assert.Empty(sharded.KeptKeysOf(Edge, BeforeTable));
        Assert.Equal(ValueOf("k59"), (await _client.Keyspace(BeforeTable).ScanAsync(cancellation: Stop).LastAsync(Stop)).Entry.Text);
    }

    [Fact(Explicit = true)]
    public async Task Below_the_region_a_full_replica_gets_the_log_and_snapshots_of_sharded_keyspaces_are_refused()
    {
        const string Reason = "sharded region";
        await sharded.CreateAgedAsync("s-below");
        await sharded.CreateAgedAsync("unsharded");
        var backup = await sharded.QsAsync("eu", "backup", sharded.PathOf("refused"));
        Assert.True(backup.ExitCode != 0 && backup.Errors.Contains(Reason, StringComparison.Ordinal), backup.Errors);

        await sharded.PinAsync("us", Cluster.Gateway("eu"));
        await sharded.WriteAsync("s-below", Keys, "second");
        await Cluster.LevelAsync("us", Stop);
        Assert.Equal(Keys, sharded.KeptKeysOf("us", "s-below"));

        // It falls behind the log.
        var steering = sharded.ContextOf("us").Steering!;
        Assert.Null(steering.Pause(TimeSpan.FromMinutes(10), "test"));
        await Eventually.TrueAsync(
            async () =>
            {
                var written = await sharded.WriteAsync("s-below", Keys, "third");
                await Cluster.LevelAsync("eu", Stop);
                Cluster["eu"].Store.CutLog(written.Next, Stop);
                return Cluster["us"].Status.Position.Revision.Next < written;
            },
            "a paused replica", Stop);
        steering.Resume("test");
        await Eventually.TrueAsync(() => Cluster["us"].Status.State.Contains(Reason, StringComparison.Ordinal), "a replica that tells why it lags", Stop, found: () => Cluster["us"].Status);

        await using (var refused = Embed("app-0", "s-below", TimeSpan.FromMilliseconds(1)))
        {
            await refused.StartAsync(Stop);
            await Eventually.TrueAsync(() => refused.Status!.State.Contains(Reason, StringComparison.Ordinal), "a replica that tells why it is empty", Stop, found: () => refused.Status);
        }

        await using var replica = Embed("app-1", "unsharded", Eventually.Deadline);
        await replica.StartAsync(Stop);
        var value = new ArrayBufferWriter<byte>();
        Assert.True(replica.Keyspace("unsharded").TryGet("k00"u8, value));
        Assert.Equal(ValueOf("k00"), Encoding.UTF8.GetString(value.WrittenSpan));
    }

    private QuicksilverReplica Embed(string name, string keyspace, TimeSpan startTimeout) => new(
        new QuicksilverReplicaOptions
        {
            HotRows = LiveCluster.HotRows,
            NodeId = name, Region = "app", DataDirectory = sharded.PathOf(name), Upstreams = { Cluster.Gateway(Edge) }, Keyspaces = { keyspace },
            Certificate = sharded.IssueNode(name, "app"), Deadline = Eventually.Deadline, Patience = Eventually.Deadline, StartTimeout = startTimeout,
        },
        TimeProvider.System, NullLoggerFactory.Instance);
}
