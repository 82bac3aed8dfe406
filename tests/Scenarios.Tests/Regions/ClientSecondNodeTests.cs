using System.Globalization;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a client finds the second node of its region, and no call fails, goes back or commits twice when the first node falls silent.
/// Method: a region of two real nodes behind proxies. The times are checked in the client's own tests, on virtual time.
/// </summary>
public sealed class ClientSecondNodeTests(ClientSecondNodeTests.Region region) : IClassFixture<ClientSecondNodeTests.Region>
{
    private const int Writes = 40;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Reads_writes_and_a_watch_go_on_when_the_first_node_falls_silent(bool usesFrames, bool hasOneAddress)
    {
        int PortOf(string node) => usesFrames ? region.Cluster.HttpPort(node) : IPEndPoint.Parse(region.Cluster.Gateway(node)).Port;
        await using var first = new TcpProxy(PortOf("eu-1"));
        await using var balancer = new TcpProxy(IPEndPoint.Parse(first.Address).Port);
        var options = new QuicksilverClientOptions
        {
            Gateways = { balancer.Address }, UseHttp = usesFrames, RequiresFrames = usesFrames, Deadline = Eventually.Deadline,
        };
        if (!hasOneAddress)
        {
            options.Gateways.Add($"127.0.0.1:{PortOf("eu")}");
        }

        await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var keyspace = client.Keyspace($"k{(usesFrames ? 1 : 0)}{(hasOneAddress ? 1 : 0)}");
        await client.Catalog.CreateAsync(keyspace.Name.Value, cancellation: Stop);
        await using var watch = keyspace.WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        await watch.MoveNextAsync();
        balancer.Target = hasOneAddress ? PortOf("eu") : balancer.Target;
        var watched = CollectAsync(watch);
        await Eventually.TrueAsync(() => client.HasSecondNode, "the second node", Stop);

        var acknowledged = new List<Revision>();
        for (var i = 0; i < Writes; i++)
        {
            if (i == Writes / 2)
            {
                // The node gets the next write and commits it, but its answers are lost.
                first.Set(ProxyMode.Open, ProxyMode.Hole);
            }

            var text = i.ToString(CultureInfo.InvariantCulture);
            var put = keyspace.PutAsync("k", text, cancellation: Stop);
            var during = await keyspace.GetAsync("k", cancellation: Stop);
            acknowledged.Add((await put).Revision);
            Assert.True(i == 0 || during!.Revision >= acknowledged[^2], $"Read {i} went back.");
            Assert.Equal(text, (await keyspace.GetAsync("k", cancellation: Stop))!.Text);
        }

        Assert.Equal(acknowledged, await watched.WaitAsync(Eventually.Deadline, Stop));
    }

    [Fact]
    public async Task A_client_that_only_writes_over_Orleans_has_a_second_node()
    {
        await using var client = new QuicksilverClient(
            new() { Gateways = { region.Cluster.Gateway("eu"), region.Cluster.Gateway("eu-1") }, Deadline = Eventually.Deadline },
            TimeProvider.System, NullLoggerFactory.Instance);
        await client.Catalog.CreateAsync("written", cancellation: Stop);
        for (var i = 0; i < LinkPair.CallsBeforeSpare; i++)
        {
            await client.Keyspace("written").PutAsync("k", "v", cancellation: Stop);
        }

        await Eventually.TrueAsync(() => client.HasSecondNode, "the second node", Stop);
    }

    [Fact]
    public async Task Behind_a_round_robin_balancer_the_spare_is_at_the_other_node()
    {
        await using TcpProxy one = new(region.Cluster.HttpPort("eu")), other = new(region.Cluster.HttpPort("eu-1"));
        int[] ports = [IPEndPoint.Parse(one.Address).Port, IPEndPoint.Parse(other.Address).Port];
        await using var balancer = new TcpProxy(ports[0]) { Route = number => ports[number % 2] };
        await using var client = new QuicksilverClient(
            new() { Gateways = { balancer.Address }, UseHttp = true, Deadline = Eventually.Deadline }, TimeProvider.System, NullLoggerFactory.Instance);
        await Eventually.TrueAsync(
            async () => await client.Catalog.FindAsync("none", cancellation: Stop) is null && client.HasSecondNode, "the second node", Stop);

        async Task<string?> NodeOfAsync(LinkSession session) => (await session.AskHealthAsync()).Node;
        await Eventually.TrueAsync(
            async () => client.Connection is { } first && client.Requests.Pair!.SpareFor(first) is { } spare
                && await NodeOfAsync(first) != await NodeOfAsync(spare),
            "two different nodes", Stop);
    }

    [Fact]
    public async Task Only_a_replica_with_a_neighbour_warms_up_and_it_reads_over_both_ports()
    {
        await using var client = region.Cluster.Connect("hub");
        await client.Catalog.CreateAsync("a", cancellation: Stop);
        await client.Keyspace("a").PutAsync("k", "v", cancellation: Stop);
        await region.Cluster.LevelAsync("eu-1", Stop);
        bool IsDue(string node) => WarmUp.IsDue(region.Cluster[node].Settings with { WarmsUp = true }, region.Cluster[node].Engines);
        await Eventually.TrueAsync(() => IsDue("eu-1"), "eu in the roster of eu-1", Stop);
        Assert.False(IsDue("us") || IsDue("hub"));

        using var log = new LogLines();
        await WarmUp.RunAsync(region.Cluster["eu-1"].Settings, Eventually.Deadline, TimeProvider.System, log, Stop);

        Assert.Contains("Warmed up", Assert.Single(log.Lines), StringComparison.Ordinal);
    }

    private static async Task<List<Revision>> CollectAsync(IAsyncEnumerator<WatchEvent> watch)
    {
        var revisions = new List<Revision>();
        while (revisions.Count < Writes && await watch.MoveNextAsync())
        {
            if (watch.Current is WatchEvent.Changed changed)
            {
                revisions.Add(changed.Revision);
            }
        }

        return revisions;
    }

    public sealed class Region : IAsyncLifetime
    {
        public LiveCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Cluster = await LiveCluster.StartAsync(CancellationToken.None);
            Cluster.Add("eu-1", like: "eu");
            await Cluster.StartAsync("eu-1", CancellationToken.None);
            await Cluster.LevelAsync("eu-1", CancellationToken.None);
        }

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
