using System.Net;
using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the dashboard shows what the cluster has, and goes on showing it while the hub is gone or nothing answers. Method: a hub and two regions in this
/// process, with a network between that is cut, and gateways where nobody is.
/// </summary>
public sealed class ClusterTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Fact]
    public async Task The_overview_has_the_hub_and_all_regions_and_a_stream_goes_on()
    {
        await using var site = await Site.EnterAsync([Cluster.Gateway("hub")]);
        var overview = await site.GetAsync("/api/overview", seen => seen.GetProperty("regions").GetArrayLength() == 2, "two regions");
        Assert.Equal("hub", overview.GetProperty("hub").GetProperty("leader").GetString());
        Assert.Equal(["eu", "us"], overview.GetProperty("regions").EnumerateArray().Select(region => region.GetProperty("region").GetString()).Order());
        Assert.NotEmpty(overview.GetProperty("headline").GetString()!);
        Assert.NotEqual(0, overview.GetProperty("recent").GetProperty("worstLag").GetArrayLength());

        var me = await site.GetAsync("/api/me");
        Assert.Equal(("operator", Cluster["hub"].Status.Cluster.ToString()), (me.GetProperty("name").GetString(), me.GetProperty("cluster").GetString()));

        // A node has two seconds to answer, and is missing otherwise.
        var node = (await site.GetAsync("/api/regions/eu", seen => seen.GetProperty("nodes").GetArrayLength() == 1, "the node of eu")).GetProperty("nodes")[0];
        Assert.Equal(("eu", Cluster.Gateway("eu")), (node.GetProperty("node").GetString(), node.GetProperty("gateway").GetString()));
        await site.GetAsync("/api/regions/eu/eu", seen => seen.GetProperty("lag").GetArrayLength() > 0, "the lag of eu");
        using (var none = await site.SendAsync(HttpMethod.Get, "/api/regions/mars"))
        {
            Assert.Equal(HttpStatusCode.NotFound, none.StatusCode);
        }

        Assert.Equal(2, (await site.ReadEventsAsync("/api/overview?stream", most: 2)).Count);
    }

    [Fact]
    public async Task A_dashboard_that_only_reads_evaluates_flags_for_those_who_are_signed_in()
    {
        const string Flag = "/flags/board-ofrep/ofrep/v1/evaluate/flags/sale";
        await using var client = Cluster.Connect("hub");
        await client.Catalog.CreateAsync("board-ofrep", cancellation: Stop);
        await client.Keyspace("board-ofrep").PutAsync("sale", "on", cancellation: Stop);
        await using var site = await Site.EnterAsync([Cluster.Gateway("hub")]);
        using var answer = await site.SendAsync(HttpMethod.Post, Flag, """{"context":{"targetingKey":"ada"}}""");
        Assert.Equal(
            "{\"key\":\"sale\",\"reason\":\"STATIC\",\"value\":true,\"variant\":\"on\"}\n",
            await answer.Content.ReadAsStringAsync(Stop));
        using var foreign = await site.SendAsync(HttpMethod.Post, Flag, "{}", ("Origin", "https://shop.example"));
        await using var locked = await Site.StartAsync([Cluster.Gateway("hub")]);
        using var stranger = await locked.SendAsync(HttpMethod.Post, Flag, "{}");
        Assert.Equal((HttpStatusCode.Forbidden, HttpStatusCode.Unauthorized), (foreign.StatusCode, stranger.StatusCode));
    }

    [Fact]
    public async Task A_key_is_looked_up_in_every_region_and_nodes_are_compared()
    {
        await using var site = await Site.EnterAsync([Cluster.Gateway("hub")], mayWrite: true);
        using (await site.SendAsync(HttpMethod.Put, "/v1/board-where", null, Site.Change))
        {
        }

        using var put = await site.SendAsync(HttpMethod.Put, "/v1/board-where/a%2Fb%01", "on", Site.Change, ("If-None-Match", "*"));
        var revision = long.Parse(put.Headers.ETag!.Tag.Trim('"'), null);
        await Task.WhenAll(Cluster.LevelAsync("eu", Stop), Cluster.LevelAsync("us", Stop));
        await site.GetAsync("/api/overview", seen => seen.GetProperty("regions").GetArrayLength() == 2, "two regions");

        // The hub is not waited for longer than two seconds, nor a region longer than five.
        var regions = await WholeAsync("/api/everywhere/board-where/a%2Fb%01", region => region.GetProperty("sameAsHub").ValueKind != System.Text.Json.JsonValueKind.Null);
        var names = regions.Select(region => region.GetProperty("region").GetString()).ToList();
        Assert.Equal(["hub", "eu", "us"], names.Take(1).Concat(names.Skip(1).Order()));
        Assert.All(regions, region => Assert.Equal((revision, true), (region.GetProperty("revision").GetInt64(), region.GetProperty("sameAsHub").GetBoolean())));

        var nodes = await WholeAsync("/api/compare", node => node.GetProperty("state").GetString() is "equal" or "different");
        Assert.All(nodes, node => Assert.Equal("equal", node.GetProperty("state").GetString()));

        // One event for each of three, when all have answered in the time that they have.
        async Task<List<System.Text.Json.JsonElement>> WholeAsync(string target, Func<System.Text.Json.JsonElement, bool> hasAnswered)
        {
            List<System.Text.Json.JsonElement> events = [];
            await Eventually.TrueAsync(
                async () => (events = await site.ReadEventsAsync(target)).Count == 3 && events.TrueForAll(one => hasAnswered(one)), "three answers", Stop, found: () => string.Join('\n', events));
            return events;
        }
    }

    [Fact]
    public async Task Members_of_the_hub_change_only_with_their_name_typed_again()
    {
        await using var site = await Site.EnterAsync([Cluster.Gateway("hub")], mayWrite: true);
        using var careless = await site.SendAsync(HttpMethod.Post, "/api/hub/remove", """{"node":"hub","confirm":"hub-1"}""", Site.Change);
        Assert.Equal(HttpStatusCode.BadRequest, careless.StatusCode);
        Assert.DoesNotContain(site.Log, line => line.Contains("hub remove", StringComparison.Ordinal));

        // There is no other one.
        using var refused = await site.SendAsync(HttpMethod.Post, "/api/hub/remove", """{"node":"hub","confirm":"hub"}""", Site.Change);
        Assert.Equal(HttpStatusCode.Conflict, refused.StatusCode);
        Assert.Contains(site.Log, line => line.StartsWith("""{"by":"operator","what":"hub remove","keyspace":null,"keys":["hub"],"condition":null,"outcome":"NotCommitted",""", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_region_answers_when_the_way_to_the_hub_is_cut()
    {
        await using var hub = new TcpProxy(new Uri($"tcp://{Cluster.Gateway("hub")}").Port);
        var view = new FixedView(hub.Address, Cluster.Gateway("eu"));
        await using var site = await Site.EnterAsync([hub.Address], mayWrite: true, view);
        await site.GetAsync("/api/overview", seen => seen.GetProperty("regions").GetArrayLength() == 1, "the region eu");
        using (await site.SendAsync(HttpMethod.Put, "/v1/board-cut", null, Site.Change))
        {
        }

        await Cluster.LevelAsync("eu", Stop);
        hub.Target = Ports.Free();
        hub.Cut();
        view.Problem = "the hub does not answer";
        await site.GetAsync(
            "/v1", seen => seen.GetProperty("keyspaces").EnumerateArray().Any(keyspace => keyspace.GetProperty("name").GetString() == "board-cut"), "keyspaces by way of eu");
        var overview = await site.GetAsync("/api/overview", seen => seen.GetProperty("level").GetString() == "failed", "a failed look");
        Assert.Equal("eu", Assert.Single(overview.GetProperty("regions").EnumerateArray()).GetProperty("region").GetString());
        Assert.Equal("the hub does not answer", overview.GetProperty("problems")[0].GetProperty("text").GetString());
        Assert.True(overview.GetProperty("age").GetDouble() > 0);
    }

    [Fact]
    public async Task Without_any_node_the_command_starts_lets_in_and_says_what_it_tries()
    {
        var gateway = $"127.0.0.1:{Ports.Free()}";
        using var interrupt = new CancellationTokenSource();
        await using var output = new SharedOutput();
        var running = QsCommand.RunAsync(["dashboard", "--no-browser", "--json", "--gateway", gateway], new Surroundings(output, TextWriter.Null) { Interrupted = interrupt.Token });
        await Eventually.TrueAsync(() => output.Text.EndsWith('\n') || running.IsCompleted, "an address", Stop);
        var address = new Uri(System.Text.Json.JsonElement.Parse(output.Text).GetProperty("address").GetString()!);
        using var http = new HttpClient { BaseAddress = address };
        using var entered = await http.PostAsync(new Uri("/signin", UriKind.Relative), new StringContent($$"""{"ticket":"{{address.Fragment[1..]}}"}"""), Stop);
        Assert.Equal(HttpStatusCode.NoContent, entered.StatusCode);
        Assert.Contains(gateway, await http.GetStringAsync(new Uri("/api/overview", UriKind.Relative), Stop), StringComparison.Ordinal);
        await interrupt.CancelAsync();
        Assert.Equal(ExitCodes.Ok, await running);
    }

    /// <summary>A hub and the region eu, until there is a problem.</summary>
    private sealed class FixedView(string hub, string eu) : IClusterView
    {
        public string? Problem { get; set; }

        public Task<Overview> LookAsync(CancellationToken cancellation) => Problem is { } problem
            ? Task.FromException<Overview>(new QuicksilverException(QuicksilverErrorCode.Unavailable, problem))
            : Task.FromResult(new Overview(
                default,
                new(HealthLevel.Ok, new(1), 0, NodeId.Parse("hub"), new(1), 0, ["hub"], [], [hub], RegionName.Parse("hub"), []), default,
                [new(RegionName.Parse("eu"), HealthLevel.Ok, "in sync", RegionName.Parse("hub"), 1, 0, new(1), 0, default, 0, [eu], [], default)], []));

        public Task<ClusterStatus> NodesAsync(RegionName region, CancellationToken cancellation) => throw new NotSupportedException();

        public Task<NodeTrend> TrendAsync(RegionName region, NodeId node, CancellationToken cancellation) => throw new NotSupportedException();

        public Client.QuicksilverClient Connect(RegionName region, TimeSpan deadline) => throw new NotSupportedException();

        public ValueTask DisposeAsync() => default;
    }

    /// <summary>What a command that runs has printed so far.</summary>
    private sealed class SharedOutput : MemoryStream
    {
        private readonly Lock _gate = new();

        public string Text
        {
            get
            {
                lock (_gate)
                {
                    return System.Text.Encoding.UTF8.GetString(ToArray());
                }
            }
        }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            lock (_gate)
            {
                base.Write(buffer);
            }
        }
    }
}
