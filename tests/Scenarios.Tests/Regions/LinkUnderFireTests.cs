using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: whatever the network between a region and its hub does, the region notices in time, loses and doubles nothing, and resumes
/// when it can. Method: a cluster with a proxy between each region and the hub.
/// </summary>
[Collection(Faults.Name)]
public sealed class LinkUnderFireTests(CuttableCluster cuttable) : IAsyncLifetime
{
    private LiveCluster _cluster = null!;
    private QuicksilverClient _hub = null!;
    private QuicksilverClient _eu = null!;

    /// <summary>One for each test, so that none finds rows of another.</summary>
    private readonly string _keyspace = $"fire-{TestContext.Current.Test!.UniqueID[..16]}";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await cuttable.HealedAsync(Stop);
        _hub = _cluster.Connect("hub", TimeSpan.FromSeconds(60));
        _eu = _cluster.Connect("eu", TimeSpan.FromSeconds(60));
        await _hub.Catalog.CreateAsync(_keyspace, cancellation: Stop);
        await _cluster.LevelAsync("eu", Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _hub.DisposeAsync();
        await _eu.DisposeAsync();
    }

    private IKeyspace Hub => _hub.Keyspace(_keyspace);

    private IKeyspace Eu => _eu.Keyspace(_keyspace);

    private static TimeSpan Since(long start) => TimeProvider.System.GetElapsedTime(start);

    /// <summary>Puts at the hub, and returns how long it takes until eu has it.</summary>
    private async Task<TimeSpan> PropagateAsync(string value)
    {
        var start = TimeProvider.System.GetTimestamp();
        await Hub.PutAsync("k", value, cancellation: Stop);
        await _cluster.LevelAsync("eu", Stop);
        return Since(start);
    }

    /// <summary>
    /// How long this machine needs to make a new link and to pull over it, where both sides are told at once that the old one is gone.
    /// </summary>
    private Task<TimeSpan> RelinkAsync(string value)
    {
        _cluster.Network("eu").Cut();
        return PropagateAsync(value);
    }

    /// <summary>
    /// Far more than a busy machine needs for what is waited by design, a few seconds, beside what it holds up. Without it, a connection that the network
    /// has swallowed ends by itself after a quarter of a minute at least.
    /// </summary>
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData(ProxyMode.Hole, ProxyMode.Hole)]
    [InlineData(ProxyMode.Open, ProxyMode.Hole)]
    [InlineData(ProxyMode.Hole, ProxyMode.Open)]
    public async Task Silent_link_is_lost_after_two_heartbeats_and_replication_resumes_when_the_network_does(ProxyMode toHub, ProxyMode toRegion)
    {
        var relink = await RelinkAsync("before");
        using var holdUps = new HoldUps();
        var before = _cluster["hub"].Status.Position.Revision;
        var start = TimeProvider.System.GetTimestamp();
        _cluster.Network("eu").Set(toHub, toRegion);
        var put = Eu.PutAsync("put", "while cut off", cancellation: Stop).AsTask();
        await Eventually.TrueAsync(() => _cluster["eu"].Status.State.StartsWith("disconnected", StringComparison.Ordinal), "the loss of the link", Stop);
        var lost = Since(start);
        Assert.True(lost < Soon + holdUps.Total, $"The loss was noticed after {lost}, {holdUps.Total} held up; a link took {relink}.");
        await Hub.PutAsync("k", "after", cancellation: Stop);
        Assert.Equal("before", (await Eu.GetAsync("k", cancellation: Stop))!.Text);

        start = TimeProvider.System.GetTimestamp();
        _cluster.Network("eu").Heal();
        await Eventually.TrueAsync(async () => (await Eu.GetAsync("k", ReadOptions.Eventual, Stop))!.Text == "after", "the first pull", Stop);
        var healed = Since(start);
        Assert.True(healed < Soon + relink + holdUps.Total, $"The first pull came after {healed}, {holdUps.Total} held up; a link took {relink}.");

        // The write that was in flight happened once, however often it was sent.
        var result = await put;
        Assert.Equal(CommitStatus.Committed, result.Status);
        await _cluster.LevelAsync("eu", Stop);
        Assert.Equal(before.Value + 2, _cluster["hub"].Status.Position.Revision.Value);
        Assert.Equal(result.Revision, (await Eu.GetAsync("put", cancellation: Stop))!.Revision);
    }

    [Fact]
    public async Task Link_that_is_reset_again_and_again_under_writers_loses_and_doubles_nothing()
    {
        var before = _cluster["hub"].Status.Position.Revision.Value;
        using var enough = new CancellationTokenSource();
        long written = 0;
        var writers = Enumerable.Range(0, 8).Select(writer => Task.Run(
            async () =>
            {
                for (var i = 0; !enough.IsCancellationRequested; i++)
                {
                    // Only where the key is not there: a write that came twice would be refused the second time.
                    var result = await Eu.PutAsync($"{writer}-{i}", "v", new() { IfAbsent = true }, CancellationToken.None);
                    Assert.Equal(CommitStatus.Committed, result.Status);
                    Interlocked.Increment(ref written);
                }
            },
            Stop)).ToList();
        for (var cut = 0; cut < 5; cut++)
        {
            var count = Interlocked.Read(ref written);
            await Eventually.TrueAsync(() => writers.Exists(writer => writer.IsFaulted) || Interlocked.Read(ref written) > count + 20, $"writes before cut {cut}", Stop);
            _cluster.Network("eu").Cut();
        }

        await enough.CancelAsync();
        await Task.WhenAll(writers);
        await _cluster.LevelAsync("eu", Stop);
        Assert.Equal(before + written, _cluster["eu"].Status.Position.Revision.Value);
        Assert.Equal(written, await Eu.ScanAsync(new() { PageSize = 5_000 }, Stop).CountAsync(Stop));
    }

    [Fact]
    public async Task Slow_network_delays_and_breaks_nothing()
    {
        // The links of this cluster are given up soon, and a busy machine delays answers, too.
        var settings = _cluster["eu"].Settings;
        await RestartAsync("eu", settings with { Link = settings.Link with { HeartbeatTimeout = Soon } });
        var upstreams = _cluster["eu"].Status.Upstreams;
        _cluster.Network("eu").Set(ProxyMode.Open, ProxyMode.Open, TimeSpan.FromMilliseconds(100));
        await PropagateAsync("first");
        var took = new List<TimeSpan>();

        // One at least is that fast: this machine may be busy with something else at any moment.
        await Eventually.TrueAsync(
            async () =>
            {
                took.Add(await PropagateAsync(took.Count.ToString(CultureInfo.InvariantCulture)));
                Assert.Equal(CommitStatus.Committed, (await Eu.PutAsync("eu", $"{took.Count}", cancellation: Stop)).Status);
                return took.Count >= 3 && took.Min() < TimeSpan.FromSeconds(1);
            },
            "a value in the region within a second", Stop, found: () => string.Join(", ", took));
        Assert.Equal("pulling", _cluster["eu"].Status.State);
        Assert.Equal(upstreams, _cluster["eu"].Status.Upstreams);
        await RestartAsync("eu", settings);
    }

    [Fact]
    public async Task Gateway_that_answers_byte_by_byte_is_passed_over_for_the_next()
    {
        var relink = await RelinkAsync("before");
        var settings = _cluster["eu"].Settings;
        await _cluster.StopAsync("eu");
        _cluster.Change("eu", settings => settings with { Upstreams = [.. settings.Upstreams, _cluster.Gateway("hub")] });
        _cluster.Network("eu").Set(ProxyMode.Open, ProxyMode.Drip);
        try
        {
            await _cluster.StartAsync("eu", Stop);
            using var holdUps = new HoldUps();
            var took = await PropagateAsync("over the second");

            // The first has 2 s to say who it is.
            Assert.True(took < Soon + (3 * relink) + holdUps.Total, $"{took}, {holdUps.Total} held up; a link took {relink}.");
        }
        finally
        {
            // Others would find a region that still hears the hub when its network is cut.
            await RestartAsync("eu", settings);
        }
    }

    [Fact]
    public async Task Hub_that_comes_back_on_other_ports_is_found_among_the_upstreams()
    {
        var (hub, eu) = (_cluster["hub"].Settings, _cluster["eu"].Settings);
        var ports = new NodePorts(Ports.Free(), Ports.Free(), Ports.Free());
        await RestartAsync("eu", eu with { Upstreams = [.. eu.Upstreams, $"127.0.0.1:{ports.Gateway}"] });
        var relink = await RelinkAsync("before");
        await _cluster.StopAsync("hub");
        await Eventually.TrueAsync(() => _cluster["eu"].Status.State.StartsWith("disconnected", StringComparison.Ordinal), "the loss of the link", Stop);
        _cluster.Change("hub", settings => settings with { Ports = ports });
        await _cluster.StartAsync("hub", Stop);
        await using (var again = _cluster.Connect("hub", TimeSpan.FromSeconds(60)))
        {
            // From when the hub takes writes: how long a client needs to connect to it does not count.
            await again.Keyspace(_keyspace).PutAsync("k", "after", cancellation: Stop);
            using var holdUps = new HoldUps();
            var start = TimeProvider.System.GetTimestamp();
            await _cluster.LevelAsync("eu", Stop);
            var took = Since(start);
            Assert.True(took < Soon + relink + holdUps.Total, $"{took}, {holdUps.Total} held up; a link took {relink}.");
        }

        await RestartAsync("hub", hub);
        await RestartAsync("eu", eu);
    }

    private async Task RestartAsync(string node, NodeSettings settings)
    {
        await _cluster.StopAsync(node);
        _cluster.Change(node, _ => settings);
        await _cluster.StartAsync(node, Stop);
    }
}
