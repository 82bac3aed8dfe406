using System.Diagnostics.Metrics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: operators pause and pin the pull, and nodes serve meanwhile. Method: a cluster of its own, in which region eu has the relay eu and the
/// node eu-1, and any lag would make them not ready.
/// </summary>
public sealed class SteeringTests : IAsyncLifetime
{
    private LiveCluster _cluster = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _cluster = await LiveCluster.StartAsync(Stop, proxied: true, change: settings => settings.Region.Value == "eu"
            ? settings with
            {
                MaxLag = TimeSpan.FromMilliseconds(1),

                // Only the pause moves eu-1 to another upstream.
                Sources = new() { StaleAfter = TimeSpan.FromHours(1) },
            }
            : settings);
        _cluster.Add("eu-1", like: "eu");

        // A neighbour that stalls is left within seconds also without a pause; a configured upstream is not.
        _cluster.Change("eu-1", settings => settings with { Upstreams = [_cluster.Gateway("eu"), .. settings.Upstreams] });
        await _cluster.StartAsync("eu-1", Stop);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private async Task<QsRun> QsAsync(int code, string line)
    {
        var run = await _cluster.QsAsync("eu", ["replication", .. line.Split(' ')]);
        Assert.True(run.ExitCode == code, $"qs replication {line} exited with {run.ExitCode}: {run.Output}{run.Errors}");
        return run;
    }

    private PullSteering SteeringOf(string node) => _cluster[node].Services.GetRequiredService<NodeContext>().Steering!;

    private void Pin(string node, string gateway) => Assert.Null(SteeringOf(node).Pin(gateway, TimeSpan.FromHours(1), "test"));

    private Task UntilAsync(string node, Func<NodeStatus, bool> test, string what) =>
        Eventually.TrueAsync(() => test(_cluster[node].Status), $"{node} {what}", Stop, found: () => $"{_cluster[node].Status}");

    private Task PullsFromAsync(string node, string source) => UntilAsync(node, status => status.Path is [var first, ..] && first.Value == source, $"pulling from {source}");

    [Fact]
    public async Task Replication_is_paused_pinned_and_resumed_while_the_region_serves()
    {
        await using var client = _cluster.Connect("eu");
        await client.Catalog.CreateAsync("flags", cancellation: Stop);
        var flags = client.Keyspace("flags");
        await flags.PutAsync("k", "old", cancellation: Stop);
        await PullsFromAsync("eu-1", "eu");
        await _cluster.LevelAsync("eu-1", Stop);
        await UntilAsync("eu", status => status.Lag is not null, "caught up");

        await PauseRelayAsync(flags);
        await PinToDeadSourceAsync();
    }

    private async Task PauseRelayAsync(IKeyspace flags)
    {
        Assert.Matches(@"^eu is paused until \d\d:\d\d:\d\d UTC, or until it restarts", (await QsAsync(0, "pause --node eu --for 1h")).Output);
        var before = _cluster["eu"].Status.Position;

        // Writes pass, the session reads them from the hub, and the neighbour gets them from another upstream.
        await flags.PutAsync("k", "new", cancellation: Stop);
        Assert.Equal("new"u8.ToArray(), (await flags.GetAsync("k", cancellation: Stop))?.Value.ToArray());
        await PullsFromAsync("eu-1", "hub");
        await _cluster.LevelAsync("eu-1", Stop);
        await UntilAsync("eu", status => status.LagRevisions > 0, "knowing its lag");
        Assert.Equal((before, NodeCondition.Paused), (_cluster["eu"].Status.Position, _cluster["eu"].Status.Condition));
        Assert.Null(_cluster["eu"].NotReady);
        Assert.Contains("paused", _cluster["eu"].Services.GetRequiredService<INodeMonitor>().NotPreferred, StringComparison.Ordinal);
        Assert.Contains(1, PausedGauges());

        // Without the hub, the session is told why it cannot read its write.
        var network = _cluster.Network("eu");
        var hub = network.Target;
        Pin("eu", network.Address);
        network.Target = Ports.Free();
        network.Cut();
        await UntilAsync("eu", status => status.Steering!.Source is null, "without a link");
        var failure = await Assert.ThrowsAsync<QuicksilverException>(async () => await flags.GetAsync("k", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.NotYet, failure.Code);
        Assert.Contains("an operator has paused the replication of this node until", failure.Message, StringComparison.Ordinal);
        Assert.Equal("old"u8.ToArray(), (await flags.GetAsync("k", ReadOptions.Eventual, Stop))?.Value.ToArray());
        network.Target = hub;

        await UntilAsync("eu", status => status.Steering!.Source is not null, "with a link");
        SteeringOf("eu").Resume("test");
        await _cluster.LevelAsync("eu", Stop);
    }

    /// <summary>Not by <c>/metrics</c>: other clusters in this process have a node of the same name, whose value may replace this one's there.</summary>
    private static List<int> PausedGauges()
    {
        var values = new List<int>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, listening) =>
        {
            if (instrument.Name == "quicksilver.replication.paused")
            {
                listening.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<int>((_, value, _, _) => values.Add(value));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }

    private async Task PinToDeadSourceAsync()
    {
        var relay = _cluster.Gateway("eu");
        Pin("eu-1", _cluster.Network("eu").Address);
        await PullsFromAsync("eu-1", "hub");
        Pin("eu-1", relay);
        await PullsFromAsync("eu-1", "eu");

        await _cluster.StopAsync("eu");
        await UntilAsync(
            "eu-1", status => Diagnosis.OfNodes([status]).Any(problem => problem.Text.StartsWith($"eu-1 is pinned to {relay}", StringComparison.Ordinal)), "with a problem");
        await UntilAsync(
            "eu-1", status => status.Steering is { Source: null, Candidates: [_, _] }, "with the hub as a candidate, and not connected to it");
        SteeringOf("eu-1").Unpin("test");
        await PullsFromAsync("eu-1", "hub");
    }

    /// <summary>Not a fast test: each run of qs makes its own connections.</summary>
    [Fact(Explicit = true)]
    public async Task Qs_steers_a_region_and_a_node_behind_the_gateway_of_another()
    {
        await PullsFromAsync("eu-1", "eu");
        var hub = _cluster.Network("eu").Address;

        // The relay opens its own link to a new node only after it has learned of it.
        await Eventually.TrueAsync(
            async () => (await _cluster.QsAsync("eu", "replication", "status", "--node", "eu-1")).ExitCode == 0, "eu-1 behind eu", Stop);
        await QsAsync(0, "pause --region eu");
        Assert.Matches(@"\neu .* paused by .*\neu-1 .* paused by .*\nus .* pulling", (await QsAsync(0, "status")).Output);
        Assert.Contains("qs: attention: eu-1 is paused by", (await _cluster.QsAsync("eu", "status")).Errors, StringComparison.Ordinal);
        Assert.Equal("eu is not paused.\neu-1 is not paused.\n", (await QsAsync(0, "resume --region eu")).Output);

        Assert.Contains(hub, (await QsAsync(0, "source --node eu-1")).Output, StringComparison.Ordinal);
        Assert.Contains("not one of its candidates", (await QsAsync(ExitCodes.Error, "source 127.0.0.1:1 --node eu-1")).Errors, StringComparison.Ordinal);
        var shown = JsonSerializer.Deserialize<JsonElement>((await QsAsync(0, $"source {hub} --node eu-1 --json")).Output);
        Assert.Equal(hub, shown.GetProperty("replication").GetProperty("pin").GetProperty("source").GetString());
        await PullsFromAsync("eu-1", "hub");
        Assert.Equal("eu-1 selects its upstream itself.\n", (await QsAsync(0, "source --auto --node eu-1")).Output);

        await QsAsync(0, "pause --node eu-1 --for 1s");
        await UntilAsync("eu-1", status => status.Condition == NodeCondition.Pulling, "pulling again");

        await _cluster.StopAsync("eu-1");
        var partly = await QsAsync(ExitCodes.Unavailable, "pause --region eu");
        Assert.StartsWith("eu is paused", partly.Output, StringComparison.Ordinal);
        Assert.StartsWith("qs: eu-1: It does not respond", partly.Errors, StringComparison.Ordinal);
    }
}

/// <summary>Goal: what cannot be steered is rejected with the reason. Method: qs against the shared cluster, in which nothing is changed.</summary>
public sealed class SteeringRefusalTests(SharedCluster shared)
{
    [Theory]
    [InlineData("pause --node hub", ExitCodes.Error, "hub: It is a member of the hub")]
    [InlineData("resume --region mars", ExitCodes.Usage, "No region 'mars' is known")]
    [InlineData("pause", ExitCodes.Usage, "--node")]
    [InlineData("status --node eu --region eu", ExitCodes.Usage, "either")]
    [InlineData("source a:1 --auto --node eu", ExitCodes.Usage, "not both")]
    [InlineData("source --for 1m --node eu", ExitCodes.Usage, "--for needs a source")]
    public async Task A_command_that_cannot_be_carried_out_says_why(string line, int code, string why)
    {
        var run = await shared.Cluster.QsAsync("hub", ["replication", .. line.Split(' ')]);
        Assert.Contains(why, run.Errors, StringComparison.Ordinal);
        Assert.Equal((code, ""), (run.ExitCode, run.Output));
    }
}
