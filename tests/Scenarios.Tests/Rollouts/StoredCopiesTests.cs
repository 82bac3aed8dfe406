using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.ShardedCluster;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a node stores the copies of a staged keyspace as it stores that keyspace. Method: subscriptions and a shard table that name only
/// <c>routes</c>. An upstream with the most patterns has no room for rings, and so lacks them like one of version 0.3.
/// </summary>
public sealed class StoredCopiesTests
{
    private static readonly Subscription s_crowded =
        Patterns(["routes", .. Enumerable.Range(1, Subscription.MaxPatterns - 1).Select(number => $"other{number}")]);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_partial_replica_gets_its_ring_if_its_upstream_has_it_and_otherwise_says_so()
    {
        string? relay = null;
        await using var cluster = await LiveCluster.StartAsync(Stop, change: settings =>
        {
            relay = settings.NodeId.Value == "eu" ? settings.GatewayText : relay;
            return settings.NodeId.Value switch
            {
                "eu" => settings with { Keyspaces = s_crowded },
                "us" => settings with { Keyspaces = Patterns("routes"), Upstreams = [relay!] },
                _ => settings,
            };
        });
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{cluster.HttpPort("us")}/v1/") };
        await QsAsync(cluster, "keyspace create routes", "keyspace create routes.ringtones", "put routes k old");
        await cluster.LevelAsync("us", Stop);
        using var directory = new TempDirectory();
        var options = new QuicksilverReplicaOptions
        {
            NodeId = "app", Region = "us", DataDirectory = directory.Sub("app"), HotRows = LiveCluster.HotRows,
            Upstreams = { cluster.Gateway("hub") }, Keyspaces = { "routes" },
        };
        await using var embedded = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await embedded.StartAsync(Stop);

        // Existing data directories take the names of rings in, and keep their logs.
        await RestartRelayAsync(Patterns("routes"));
        await Eventually.TrueAsync(
            () => cluster["us"].Store.Progress.Subscription.Includes(RolloutNames.Keyspace), "a subscription with the rollouts", Stop);
        await QsAsync(cluster, "rollout set routes --ring us --bake 1h --quiet 0", "put routes.next k new");
        await ServesAsync("new");
        Assert.Equal(1, cluster["us"].Store.Progress.Oldest.Value);
        Assert.False(cluster["us"].Store.Progress.Subscription.Includes(KeyspaceName.Parse("routes.ringtones")));
        await Eventually.TrueAsync(() => embedded.Status!.Position.Covers(cluster["us"].Status.Position), "the embedded replica", Stop);
        Assert.Equal("new", (await embedded.Keyspace("routes").GetAsync("k", cancellation: Stop))?.Text);

        await RestartRelayAsync(s_crowded);
        await ServesAsync("old");
        await QsAsync(cluster, "put routes.next other 1", "rollout push routes other");
        await cluster.LevelAsync("us", Stop);
        Assert.Equal("1", await http.GetStringAsync("routes/other", Stop));
        Assert.Contains("us serves the stable copy of 'routes'", await StatusAsync(), StringComparison.Ordinal);

        // Now the rings exist, and come as snapshots.
        await RestartRelayAsync(Patterns("routes"));
        await ServesAsync("new");
        Assert.DoesNotContain("stable copy", await StatusAsync(), StringComparison.Ordinal);
        await cluster.EqualAsync("us", Stop);

        async Task RestartRelayAsync(Subscription keyspaces)
        {
            await cluster.StopAsync("eu");
            cluster.Change("eu", settings => settings with { Keyspaces = keyspaces });
            await cluster.StartAsync("eu", Stop);
        }

        Task ServesAsync(string value) => Eventually.TrueAsync(
            async () =>
            {
                using var response = await http.GetAsync("routes/k", Stop);
                return await response.Content.ReadAsStringAsync(Stop) == value;
            },
            $"the {value} value", Stop, found: () => cluster["us"].Status.State);

        async Task<string> StatusAsync()
        {
            var run = await cluster.QsAsync("us", "status");
            return run.Output + run.Errors;
        }
    }

    [Fact]
    public async Task The_copies_of_a_sharded_keyspace_are_sharded_and_a_keyspace_with_such_a_name_is_not()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        cluster.Add("edge", like: "eu");
        await cluster.StartAsync("edge", Stop);
        await using var hub = cluster.Connect("hub");
        foreach (var name in new[] { "routes", "plain", "plain.ring1" })
        {
            await hub.Catalog.CreateAsync(name, cancellation: Stop);
            await hub.Keyspace(name).PutAsync("k", ValueOf("k"), cancellation: Stop);
        }

        await hub.Catalog.CreateAsync(ShardTable.Keyspace.Value, cancellation: Stop);
        var table = new ShardTable(new(Patterns("routes", "plain"), [[NodeId.Parse("eu")]]));
        await hub.Keyspace(ShardTable.Keyspace.Value).PutAsync("eu", table.ToBytes(), cancellation: Stop);
        await SettleAsync();

        // The edge gets the state and the copies in one page, so it first stores their values, as it did under version 0.3.
        await cluster.StopAsync("edge");
        await hub.Catalog.CreateAsync(RolloutNames.Keyspace.Value, cancellation: Stop);
        await new RolloutClient(hub).OrderAsync("routes", new(OrderKind.Set) { Plan = new(["eu", "us"], TimeSpan.FromHours(1)) }, Stop);
        await cluster.StartAsync("edge", Stop);
        await SettleAsync();
        await hub.Keyspace("routes.next").PutAsync("k", ValueOf("k", "second"), cancellation: Stop);
        await SettleAsync();

        string[] all = ["routes", "routes.next", "routes.ring1", "routes.ring2", "plain", "plain.ring1"];
        Assert.Equal(["plain.ring1"], all.Where(name => Keeps("edge", name)));
        Assert.Equal(all, all.Where(name => Keeps("eu", name)));
        using var http = new HttpClient();
        Assert.Equal(ValueOf("k"), await http.GetStringAsync($"http://127.0.0.1:{cluster.HttpPort("edge")}/v1/routes.ring2/k", Stop));

        async Task SettleAsync()
        {
            await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("edge", Stop));
            await Eventually.TrueAsync(() => cluster["edge"].Status.Shards is { IsSettled: true, ShardCount: 1 }, "a settled edge", Stop);
        }

        bool Keeps(string node, string keyspace)
        {
            using var view = cluster[node].Store.AcquireView();
            using var row = view.GetOnce(view.FindKeyspace(KeyspaceName.Parse(keyspace))!.Id, "k"u8);
            return !row.Row.IsStub;
        }
    }

    private static async Task QsAsync(LiveCluster cluster, params string[] lines)
    {
        foreach (var line in lines)
        {
            var run = await cluster.QsAsync("hub", line.Split(' '));
            Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        }
    }
}
