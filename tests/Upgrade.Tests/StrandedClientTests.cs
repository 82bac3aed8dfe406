using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: readers and nodes of version 0.3 work with today's, and a client that cannot follow its ring is noticed. Method: its client (in
/// its <c>qs</c>) at today's nodes, and today's readers at its node.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class StrandedClientTests : IDisposable
{
    private readonly ReleasedBuild _build = new("04-afb51be3");

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Node_notices_a_released_watch_from_before_the_rings_but_not_one_of_the_stable_copy()
    {
        await using var cluster = new DevelopmentProcess();
        await cluster.StartAsync(Stop);
        await QsAsync(cluster.Gateway("eu"), "keyspace create early", "keyspace create named", "rollout set named --ring eu");
        await using var named = await WatchAsync("named.stable");
        await using var early = await WatchAsync("early");
        await QsAsync(cluster.Gateway("hub"), "rollout set early --ring eu");

        await using var client = cluster.Connect("eu", Eventually.Deadline);
        await client.Catalog.FindAsync("early", cancellation: Stop);
        var node = client.Connection!.Grains.GetGrain<Contracts.IClusterGrain>(0);
        string[]? stranded = null;
        await Eventually.TrueAsync(
            async () => (stranded = (await node.Status()).Nodes[0].Readers?.Stranded)?.Contains("early") == true,
            "a stranded client", Stop);
        Assert.Single(stranded!);

        async Task<ChildProcess> WatchAsync(string keyspace)
        {
            var watch = _build.Start("qs", "watch", keyspace, "--progress", "--gateway", cluster.Gateway("eu"), "--timeout", "60");
            await Eventually.TrueAsync(
                () => watch.Output.Contains("progress", StringComparison.Ordinal), "a watch", Stop, found: () => watch.Errors);
            return watch;
        }
    }

    [Fact(Explicit = true)]
    public async Task Todays_packages_report_to_a_released_node_and_todays_client_follows_its_ring_there()
    {
        await using var old = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: [], under: _ => _build.InPlaceOfNode);
        var hub = old.Nodes["hub-0"];
        await QsAsync(hub.Gateway, "keyspace create routes", "put routes Title off");
        var log = new LogLines();
        using var host = PackageHost.Build(null, new($"http://{hub.Http}"), "routes", log);
        await host.StartAsync(Stop);
        await using var client = new QuicksilverClient(
            new() { Gateways = { hub.Gateway }, Deadline = Eventually.Deadline }, TimeProvider.System, NullLoggerFactory.Instance);
        await using var events = client.Keyspace("routes").WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        await events.MoveNextAsync();

        await QsAsync(hub.Gateway, "rollout set routes --ring hub --quiet 0", "put routes.next Title on");
        while (events.Current is not WatchEvent.Changed)
        {
            Assert.True(await events.MoveNextAsync().AsTask().WaitAsync(Eventually.Deadline, Stop));
        }

        Assert.Equal("on", (await client.Keyspace("routes").GetAsync("Title", cancellation: Stop))?.Text);
        await Eventually.AnswerAsync(
            () => QsAsync(hub.Gateway, "readers routes"), "the host as one current reader of the ring", Stop,
            listed => listed.Split('\n').Where(line => line.Contains(" routes")).ToList() is [var reader]
                && reader.Contains("routes.ring1") && reader.Contains(" yes ") && reader.Contains(" healthy"));
        Assert.DoesNotContain(log.Lines, line => line.Contains("Cannot report", StringComparison.Ordinal));
    }

    /// <summary>Runs the released <c>qs</c>, and returns the output of the last command.</summary>
    private async Task<string> QsAsync(string gateway, params string[] lines)
    {
        var output = "";
        foreach (var line in lines)
        {
            await using var qs = _build.Start("qs", [.. line.Split(' '), "--gateway", gateway, "--timeout", "60"]);
            Assert.True(await qs.WaitAsync(Stop) == 0, $"{line}: {qs.Errors}");
            output = qs.Output;
        }

        return output;
    }

    public void Dispose() => _build.Dispose();
}
