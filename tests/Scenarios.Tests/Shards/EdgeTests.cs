using System.Net;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.ShardedCluster;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an edge answers as any node does, with values from the owners of its region. Method: every route at the edge of the sharded cluster, for values that are
/// in no change log; the counts of the edge show where they came from.
/// </summary>
[Collection(Sharded.Name)]
public sealed class EdgeTests(ShardedCluster sharded) : IAsyncLifetime
{
    private readonly QuicksilverClient _client = sharded.AtEdge;
    private readonly List<IDisposable> _owned = [];
    private ValueSources _before = null!;
    private long _upstreamCalls;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => sharded.Cluster;

    private long FromOwners => sharded.CountsOf(Edge).Sources.Owner - _before.Owner;

    private long UpstreamCalls => Region.Sum(node => sharded.CountsOf(node).UpstreamCalls);

    public async ValueTask InitializeAsync()
    {
        await sharded.HealAsync();

        // Other tests share this cluster, and what they read stays in the edge's cache.
        Cluster[Edge].Store.Cache.Delete();
        (_before, _upstreamCalls) = (sharded.CountsOf(Edge).Sources, UpstreamCalls);
    }

    public ValueTask DisposeAsync()
    {
        _owned.ForEach(owned => owned.Dispose());
        return default;
    }

    private void AssertServedByOwners() => Assert.Equal((true, _upstreamCalls), (FromOwners > 0, UpstreamCalls));

    /// <returns>The file of its credentials.</returns>
    private async Task<string> AddPrincipalAsync(string name, string read)
    {
        var added = await sharded.QsAsync("hub", "access", "add", name, "--read", read, "--open-prefix");
        Assert.True(added.ExitCode == 0, added.Errors);
        await File.WriteAllTextAsync(sharded.PathOf($"{name}.key"), added.Output, Stop);
        await sharded.LevelAsync();
        return sharded.PathOf($"{name}.key");
    }

    private QuicksilverClient ConnectByGrpc(string credentials) => new(
        new() { Deadline = Eventually.Deadline, Credentials = credentials, Gateways = { $"127.0.0.1:{Cluster.HttpPort(Edge)}" } }, TimeProvider.System, NullLoggerFactory.Instance);

    private HttpClient HttpOf(string credentials)
    {
        using var parsed = Credentials.Parse(File.ReadAllText(credentials));
        var http = new HttpClient(new SocketsHttpHandler { SslOptions = new() { RemoteCertificateValidationCallback = (_, _, _, _) => true } })
        {
            BaseAddress = new($"https://127.0.0.1:{Cluster.HttpPort(Edge)}"), Timeout = Eventually.Deadline,
        };
        http.DefaultRequestHeaders.Authorization = new("Bearer", parsed.CreateToken(TimeProvider.System.GetUtcNow()));
        _owned.Add(http);
        return http;
    }

    private static async Task<(HttpStatusCode Status, string Body)> GetAsync(HttpClient http, string target)
    {
        using var response = await http.GetAsync(new Uri(target, UriKind.Relative), Stop);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Stop));
    }

    [Fact]
    public async Task Only_owners_keep_values_and_every_protocol_reads_them_at_the_edge()
    {
        foreach (var owner in Owners)
        {
            Assert.Equal(await sharded.KeysOfAsync(BeforeTable, owner), sharded.KeptKeysOf(owner, BeforeTable));
        }

        Assert.Empty(sharded.KeptKeysOf(Edge, BeforeTable));
        Assert.Equal(Keys, sharded.KeptKeysOf("us", BeforeTable));
        var credentials = await AddPrincipalAsync("protocols", BeforeTable);
        await using var grpc = ConnectByGrpc(credentials);
        var http = HttpOf(credentials);

        Assert.Null(await _client.Keyspace(BeforeTable).GetAsync("absent", cancellation: Stop));
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(http, $"/v1/{BeforeTable}/absent")).Status);
        Assert.Equal((_before, _upstreamCalls), (sharded.CountsOf(Edge).Sources, UpstreamCalls));

        foreach (var (client, keys) in new[] { (_client, Keys[..20]), (grpc, Keys[20..40]) })
        {
            var keyspace = client.Keyspace(BeforeTable);
            var merged = await Task.WhenAll(keys[..10].Select(key => keyspace.GetAsync(key, cancellation: Stop).AsTask()));
            var many = await keyspace.GetManyAsync([.. keys[10..].Select(key => (Key)key), "absent", keys[10]], cancellation: Stop);
            Assert.Equal([.. keys.Select(key => ValueOf(key)), null, ValueOf(keys[10])], merged.Concat(many).Select(entry => entry?.Text));
        }

        Assert.Equal((HttpStatusCode.OK, ValueOf("k40")), await GetAsync(http, $"/v1/{BeforeTable}/k40"));
        Assert.Contains(ValueOf("k42"), (await GetAsync(http, $"/v1/{BeforeTable}?key=k41&key=k42")).Body, StringComparison.Ordinal);
        using var consul = new ConsulClient(http, $"https://127.0.0.1:{Cluster.ConsulPort(Edge)}");
        Assert.Equal(ValueOf("k43"), (await consul.GetAsync("k43?raw")).Body);
        Assert.Contains(Convert.ToBase64String(Encoding.UTF8.GetBytes(ValueOf("k59"))), (await consul.GetAsync("k5?recurse")).Body, StringComparison.Ordinal);
        AssertServedByOwners();

        // An owner is an edge for the shards of the others.
        await sharded.LinkAsync("eu-1");
        await using var atOwner = sharded.Connect("eu-1");
        Assert.Equal(Keys.Select(key => ValueOf(key)), await atOwner.Keyspace(BeforeTable).ScanAsync(cancellation: Stop).Select(row => row.Entry.Text).ToListAsync(Stop));
        AssertServedByOwners();
    }

    [Fact]
    public async Task Verify_finds_nodes_with_stubs_equal_to_full_copies_and_counts_copies() =>
        Assert.Contains("Region eu has 6 shards. Every shard has 2 complete copies.", await sharded.VerifyAsync(), StringComparison.Ordinal);

    [Fact]
    public async Task A_cached_value_needs_no_owner_and_follows_writes()
    {
        await sharded.CreateAgedAsync("s-cached");
        var keyspace = _client.Keyspace("s-cached");
        await keyspace.GetManyAsync(["k00"], cancellation: Stop);
        Assert.Equal(ValueOf("k00"), (await keyspace.GetAsync("k00", cancellation: Stop))!.Text);
        await sharded.WriteAsync("s-cached", ["k00"], "second");
        await sharded.AgeAsync();
        Assert.Equal(ValueOf("k00", "second"), (await keyspace.GetAsync("k00", cancellation: Stop))!.Text);
        Assert.Equal(1, FromOwners);
    }

    [Fact]
    public async Task Consul_fetches_only_the_values_that_it_returns_and_each_of_them_once()
    {
        using var consul = new ConsulClient(
            HttpOf(await AddPrincipalAsync("consul", BeforeTable)), $"https://127.0.0.1:{Cluster.ConsulPort(Edge)}");
        Assert.Equal("", (await consul.GetAsync("k1")).Body);
        Assert.Contains("k19", (await consul.GetAsync("k1?keys")).Body, StringComparison.Ordinal);
        Assert.Equal(0, FromOwners);
        foreach (var query in new[] { "k20?raw", "k3?recurse", "k20", "k3?recurse", "k31" })
        {
            Assert.NotEmpty((await consul.GetAsync(query)).Body);
        }

        Assert.Equal((11, _upstreamCalls), (FromOwners, UpstreamCalls));
    }

    [Fact]
    public async Task An_edge_that_does_not_apply_gets_a_replaced_value_from_the_kept_rows_of_the_hub()
    {
        // An owner that pulled from the edge would be held with it.
        await Task.WhenAll(Owners.Select(owner => sharded.PinAsync(owner, Cluster.Network("eu").Address)));
        await sharded.CreateAgedAsync("s-held");
        using (new HeldStore(Cluster[Edge].Store))
        {
            await sharded.WriteAsync("s-held", ["k00"], "second");
            await Task.WhenAll(Owners.Select(owner => Cluster.LevelAsync(owner, Stop)));
            var briefly = ReadOptions.Eventual with { Deadline = TimeSpan.FromSeconds(10) };
            Assert.Equal(ValueOf("k00"), (await _client.Keyspace("s-held").GetAsync("k00", briefly, Stop))!.Text);
        }
    }

    [Fact]
    public async Task Scans_have_all_values_in_both_directions_and_keys_need_no_owner()
    {
        await sharded.CreateAgedAsync("s-scans");
        var keyspace = _client.Keyspace("s-scans");
        Assert.Equal(Keys.Select(key => (Key)key), await keyspace.ScanKeysAsync(new() { PageSize = 25 }, Stop).Select(head => head.Key).ToListAsync(Stop));
        Assert.Equal(0, FromOwners);

        (Key, string)[] rows = [.. Keys.Select(key => ((Key)key, ValueOf(key)))];
        Assert.Equal(rows, await keyspace.ScanAsync(new() { PageSize = 25 }, Stop).Select(row => (row.Key, row.Entry.Text)).ToListAsync(Stop));
        Assert.Equal(Enumerable.Reverse(rows), await keyspace.ScanAsync(new() { PageSize = 25, Reverse = true }, Stop).Select(row => (row.Key, row.Entry.Text)).ToListAsync(Stop));

        // The second scan has found all values in the cache.
        Assert.Equal((Keys.Length, _upstreamCalls), (FromOwners, UpstreamCalls));
    }

    [Fact]
    public async Task A_watch_loads_old_values_and_follows_and_history_has_both()
    {
        await sharded.CreateAgedAsync("s-watch");
        var keyspace = _client.Keyspace("s-watch");
        var map = new Dictionary<Key, Entry>();
        await using var watch = keyspace.WatchAsync(new() { WithInitialState = true }, Stop).GetAsyncEnumerator(Stop);
        while (await watch.MoveNextAsync() && watch.Current is WatchEvent.Loading loading)
        {
            loading.Changes.ApplyTo(map);
        }

        var loaded = Assert.IsType<WatchEvent.Loaded>(watch.Current).Revision;
        Assert.Equal(Keys.Select(key => ValueOf(key)), Keys.Select(key => map[key].Text));
        await keyspace.PutAsync("k00", ValueOf("k00", "second"), cancellation: Stop);
        while (await watch.MoveNextAsync() && watch.Current is WatchEvent.Progress)
        {
        }

        Assert.IsType<WatchEvent.Changed>(watch.Current).Changes.ApplyTo(map);
        Assert.Equal(ValueOf("k00", "second"), map["k00"].Text);
        Assert.Equal([ValueOf("k00", "second"), ValueOf("k00")], await keyspace.History.ListAsync("k00", Stop).Select(version => version.Entry!.Text).ToListAsync(Stop));
        Assert.Equal(ValueOf("k01"), (await keyspace.History.GetAsync("k01", loaded, Stop))!.Text);
        AssertServedByOwners();
    }

    [Fact]
    public async Task A_denied_read_fetches_nothing_and_an_application_cannot_call_a_copy()
    {
        await sharded.CreateAgedAsync("s-rights");
        var credentials = await AddPrincipalAsync("narrow", "s-rights/k0");
        await using var grpc = ConnectByGrpc(credentials);
        var (keyspace, http) = (grpc.Keyspace("s-rights"), HttpOf(credentials));
        foreach (var read in new Func<Task>[]
        {
            async () => await keyspace.GetAsync("k10", cancellation: Stop), async () => await keyspace.GetManyAsync(["k00", "k10"], cancellation: Stop),
            async () => await keyspace.ScanPageAsync(new(), default, Stop), async () => await keyspace.History.ReadPageAsync("k10", null, 10, Stop),
        })
        {
            Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(read)).Code);
        }

        Assert.Equal(HttpStatusCode.Forbidden, (await GetAsync(http, "/v1/s-rights/k10")).Status);
        Assert.Equal((_before, _upstreamCalls), (sharded.CountsOf(Edge).Sources, UpstreamCalls));
        Assert.Equal(ValueOf("k00"), (await keyspace.GetAsync("k00", cancellation: Stop))!.Text);

        // Nor does it get what another client has brought into the cache.
        await _client.Keyspace("s-rights").GetAsync("k10", cancellation: Stop);
        Assert.Equal(HttpStatusCode.Forbidden, (await GetAsync(http, "/v1/s-rights/k10")).Status);

        var id = (await _client.Catalog.FindAsync("s-rights", cancellation: Stop))!.Id;
        var request = new FetchRequest(default, FetchBlocks.PackWanted([new("k10", new(1), Stub.Of(Encoding.UTF8.GetBytes(ValueOf("k10"))))]));
        using var transport = new PeerTransport(CertificateFiles.Of(sharded.Certificate), TimeProvider.System, Assert.Fail);
        await using var link = new GatewayLink(
            new() { Gateways = [Cluster.Gateway("eu")], Transport = transport, ResponseTimeout = Eventually.Deadline }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        var grains = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains;
        async Task FetchAsync(string owner) => await grains.GetGrain<IShardStoreGrain>(new ShardCopy(new(id, 0), NodeId.Parse(owner)).ToString()).Fetch(request);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => FetchAsync("eu"));

        // The gateway does not hand the call on to another owner as its own.
        Assert.Equal(QuicksilverErrorCode.InvalidRequest, (await Assert.ThrowsAsync<QuicksilverException>(() => FetchAsync("eu-1"))).Code);
    }

    [Fact]
    public async Task A_large_value_is_read_from_the_owners_of_its_parts()
    {
        await sharded.Hub.Catalog.CreateAsync("s-large", cancellation: Stop);
        var keyspace = _client.Keyspace("s-large");
        await keyspace.PutAsync("large", AgedCluster.Large, cancellation: Stop);
        await sharded.AgeAsync();
        Assert.True((await keyspace.GetAsync("large", ReadOptions.Session with { WithLargeValues = false }, Stop))!.IsLeftOut);
        Assert.Equal(0, FromOwners);
        Assert.True((await keyspace.GetAsync("large", cancellation: Stop))!.Value.Span.SequenceEqual(AgedCluster.Large));
        Assert.True((await keyspace.ScanAsync(cancellation: Stop).SingleAsync(Stop)).Entry.Value.Span.SequenceEqual(AgedCluster.Large));
        AssertServedByOwners();
    }

    [Fact]
    public async Task Conditions_guards_prefix_deletes_and_expiry_apply_to_stubs()
    {
        await sharded.CreateAgedAsync("s-writes");
        var keyspace = _client.Keyspace("s-writes");
        var old = (await keyspace.GetAsync("k00", cancellation: Stop))!.Revision;
        Assert.Equal(CommitStatus.ConditionFailed, (await keyspace.PutAsync("k01", "x", new() { IfAbsent = true }, Stop)).Status);
        var leased = await keyspace.PutAsync("k00", ValueOf("k00", "second"), new() { IfRevision = old, TimeToLive = TimeSpan.FromHours(1), Metadata = "m"u8.ToArray() }, Stop);
        Assert.Equal(CommitStatus.ConditionFailed, (await keyspace.PutAsync("k00", "x", new() { IfRevision = old }, Stop)).Status);
        await keyspace.PutAsync("k02", ValueOf("k02"), new() { TimeToLive = TimeSpan.FromSeconds(1) }, Stop);
        await keyspace.DeletePrefixAsync("k1", cancellation: Stop);
        Assert.Equal(0, (await sharded.QsAsync(Edge, "guard", "set", "s-writes", "--not-empty", "--yes")).ExitCode);
        Assert.Equal(QuicksilverErrorCode.GuardRefused, (await Assert.ThrowsAsync<QuicksilverException>(async () => await keyspace.PutAsync("k03", "", cancellation: Stop))).Code);
        await Eventually.TrueAsync(async () => await keyspace.GetAsync("k02", cancellation: Stop) is null, "the expiry of k02", Stop);
        await sharded.AgeAsync();

        var (here, there) = (await keyspace.GetAsync("k00", cancellation: Stop), await sharded.Hub.Keyspace("s-writes").GetAsync("k00", cancellation: Stop));
        Assert.NotNull(there!.ExpiresAt);
        Assert.Equal((there.Text, leased.Revision, there.ExpiresAt, "m"), (here!.Text, here.Revision, here.ExpiresAt, Encoding.UTF8.GetString(here.Metadata.Span)));
        Assert.Equal(
            Keys.Where(key => key != "k02" && !key.StartsWith("k1", StringComparison.Ordinal)).Select(key => ValueOf(key, key == "k00" ? "second" : "first")),
            await keyspace.ScanAsync(cancellation: Stop).Select(row => row.Entry.Text).ToListAsync(Stop));
    }

    [Fact]
    public async Task Settings_and_flags_are_loaded_and_followed()
    {
        const string Flag = """{"enabled":true,"conditions":{"client_filters":[{"name":"Microsoft.Targeting","parameters":{"Audience":{"Users":["ada"]}}}]}}""";
        await sharded.Hub.Catalog.CreateAsync("s-app-flags", cancellation: Stop);
        await sharded.Hub.Keyspace("s-app-flags").CommitAsync([], [Mutation.Put("a", Encoding.UTF8.GetBytes(Flag)), Mutation.Put("b", Encoding.UTF8.GetBytes(Flag))], cancellation: Stop);
        await sharded.CreateAgedAsync("s-app-settings");
        var credentials = await AddPrincipalAsync("settings", "s-app-*");
        var http = HttpOf(credentials);
        (await Ofrep.PostAsync(http, "s-app-flags", "a", Ofrep.Context("ada"))).AssertIs(200, "\"value\":true");
        (await Ofrep.PostAsync(http, "s-app-flags", null, Ofrep.Context("eve"))).AssertIs(200, "{\"key\":\"b\",\"reason\":\"TARGETING_MATCH\",\"value\":false");
        AssertServedByOwners();

        using var settings = new ConfigurationManager();
        settings.AddQuicksilverConfiguration("s-app-settings", options =>
            (options.ConnectionString, options.StartTimeout) = ($"Endpoint={http.BaseAddress};Credentials={credentials}", Eventually.Deadline));
        Assert.Equal(Keys.Select(key => ValueOf(key)), Keys.Select(key => settings[key]));
        await sharded.WriteAsync("s-app-settings", ["k00", "added"], "second");
        await Eventually.TrueAsync(() => settings["k00"] == ValueOf("k00", "second"), "the new setting", Stop);
        AssertServedByOwners();

        // All of it is cached, also the setting that only the watch has delivered.
        var fetched = FromOwners;
        (await Ofrep.PostAsync(http, "s-app-flags", null, Ofrep.Context("eve"))).AssertIs(200, "\"key\":\"b\"");
        Assert.Equal(Keys.Length + 1, await _client.Keyspace("s-app-settings").ScanAsync(cancellation: Stop).CountAsync(Stop));
        Assert.Equal(fetched, FromOwners);
    }
}
