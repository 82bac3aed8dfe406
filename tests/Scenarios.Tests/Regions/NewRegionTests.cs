using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: a region that has heard nothing yet claims nothing. Method: a node of its own whose upstream is not there.</summary>
public sealed class NewRegionTests : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private NodeHost? _node;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Gateway => _node!.Settings.GatewayText;

    public async ValueTask InitializeAsync() => _node = await NodeHost.StartAsync(
        new()
        {
            Role = NodeRole.Replica, NodeId = NodeId.Parse("eu-0"), Region = RegionName.Parse("eu"), DataDirectory = _directory.Sub("eu-0"),
            Ports = new(Testing.Ports.Free(), Testing.Ports.Free(), Testing.Ports.Free()), Upstreams = [$"127.0.0.1:{Testing.Ports.Free()}"],
        },
        TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.None), Stop);

    [Fact]
    public async Task A_read_at_a_revision_says_that_the_node_has_no_data()
    {
        var run = await Eventually.AnswerAsync(
            () => QsRun.StartAsync("get", "flags", "k", "--at-least", "5", "--gateway", Gateway, "--timeout", "1"), "the cause", Stop,
            run => run.Errors.Contains("no data yet", StringComparison.Ordinal));
        Assert.Equal((ExitCodes.Unavailable, ""), (run.ExitCode, run.Output));
    }

    [Fact]
    public async Task A_read_over_HTTP_is_refused_without_waiting_for_its_deadline()
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline / 2 };
        using var response = await http.GetAsync($"http://127.0.0.1:{_node!.Settings.Ports.Http}/v1/flags/k?timeout=60", Stop);
        Assert.Equal(System.Net.HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Contains("no data yet", await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_is_not_named_by_a_time_that_was_not_heard_and_so_certainly_not_made()
    {
        var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(1) };
        options.Gateways.Add(Gateway);
        await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Keyspace("flags").PutAsync("k", "v", cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.Unavailable, WriteOutcome.NotCommitted, null), (e.Code, e.Outcome, e.OperationId));
    }

    [Fact]
    public async Task A_read_with_a_certificate_waits_until_the_node_knows_the_rights()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("shop", CertificateAuthority.DefaultLife).Dispose();
        await using var cluster = LiveCluster.Create(hubs: 1, proxied: false, settings =>
        {
            authority.IssueNode(settings.NodeId.Value, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            return LiveCluster.WithCertificate(settings, _directory.Sub($"ca/{settings.NodeId}.pem"));
        }, log: null);
        await cluster.StartAsync("eu", Stop);
        await using var client = new QuicksilverClient(
            new() { Gateways = { cluster.Gateway("eu") }, Certificate = _directory.Sub("ca/shop.pem"), Deadline = Eventually.Deadline },
            TimeProvider.System, NullLoggerFactory.Instance);
        await client.WaitForConnectionAsync(Eventually.Deadline, Stop);

        var read = client.Catalog.FindAsync("flags", cancellation: Stop);
        await cluster.StartAsync("hub", Stop);
        Assert.Null(await read);
    }

    public async ValueTask DisposeAsync()
    {
        await _node!.DisposeAsync();
        _directory.Dispose();
    }
}
