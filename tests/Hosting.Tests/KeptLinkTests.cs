using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: the calls of a joining member share a connection, each goes to the gateway that it prefers, and no connection stays open. Method: real links over
/// connections that the test can see and cut.
/// </summary>
public sealed class KeptLinkTests : IAsyncDisposable
{
    private readonly Dialer _dialer = new();
    private readonly KeptLink _kept;

    public KeptLinkTests() => _kept = new(gateways =>
    {
        var link = new GatewayLink(
            new() { Gateways = gateways }, new GatewayPolicy(() => gateways, TimeProvider.System), _dialer, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        return link;
    });

    private static Task<LinkSession> ConnectAsync(ILink link) => link.ConnectAsync(Eventually.Deadline, TestContext.Current.CancellationToken).AsTask();

    private Task<LinkSession> CallAsync(params string[] gateways) => _kept.CallAsync(gateways, ConnectAsync);

    [Fact]
    public async Task Calls_that_prefer_one_gateway_share_a_connection()
    {
        Assert.Same(await CallAsync("a:1"), await CallAsync("a:1", "b:1"));
        Assert.Equal("b:1", (await CallAsync("b:1", "a:1")).Gateway);
        Assert.Equal(["b:1"], _dialer.Open);
    }

    [Fact]
    public async Task A_preferred_gateway_that_was_down_is_tried_again()
    {
        _dialer.Down = "a:1";
        Assert.Equal("b:1", (await CallAsync("a:1", "b:1")).Gateway);
        _dialer.Down = null;
        Assert.Equal("a:1", (await CallAsync("a:1", "b:1")).Gateway);
    }

    [Fact]
    public async Task A_connection_is_not_used_after_a_failed_call_or_its_loss()
    {
        await Assert.ThrowsAsync<TimeoutException>(() => _kept.CallAsync<LinkSession>(["a:1"], async link => throw new TimeoutException($"{await ConnectAsync(link)}")));
        Assert.Empty(_dialer.Open);

        await CallAsync("a:1");
        _dialer.Made.Last().Drop();
        Assert.False((await CallAsync("a:1")).Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task No_connection_is_kept_after_the_start()
    {
        await CallAsync("a:1");
        await _kept.DisposeAsync();
        Assert.Empty(_dialer.Open);

        await CallAsync("a:1");
        Assert.Empty(_dialer.Open);
    }

    [Fact]
    public async Task A_call_outlasts_the_end_of_the_start()
    {
        await _kept.CallAsync(["a:1"], async link =>
        {
            var session = await ConnectAsync(link);
            await _kept.DisposeAsync();
            Assert.Equal(["a:1"], _dialer.Open);
            return session;
        });
        Assert.Empty(_dialer.Open);
    }

    public ValueTask DisposeAsync() => _kept.DisposeAsync();

    private sealed class Dialer : IGatewayDialer
    {
        public string? Down { get; set; }

        public ConcurrentQueue<Connection> Made { get; } = [];

        public IEnumerable<string> Open => Made.Where(connection => !connection.IsClosed).Select(connection => connection.Gateway);

        public Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop) =>
            Task.FromResult(new FoundGateway(gateways.First(gateway => gateway != Down)));

        public IGatewayConnection Create(FoundGateway found)
        {
            var connection = new Connection(found.Gateway!);
            Made.Enqueue(connection);
            return connection;
        }
    }

    private sealed class Connection(string gateway) : IGatewayConnection
    {
        private static readonly GatewayHello Hello = new("qs-hub", "quicksilver", NodeId.Parse("hub-0"), RegionName.Parse("hub"), NodeRole.Hub, []);

        private readonly CancellationTokenSource _lost = new();

        public string Gateway => gateway;

        public bool IsClosed { get; private set; }

        public Task<LinkSession> OpenAsync(CancellationToken stop) => Task.FromResult(new LinkSession(null!, Hello, gateway, _lost.Token));

        public void Drop() => _lost.Cancel();

        public ValueTask DisposeAsync()
        {
            IsClosed = true;
            _lost.Dispose();
            return default;
        }
    }
}
