using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Client.Tests;

/// <summary>
/// Goal: clients do not slow down a node that is starting or overloaded, for which each connection is a TLS handshake.
/// Method: a listener that plays such a node, and time that the test moves.
/// </summary>
public sealed class BusyGatewayTests : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly GatewayLinkOptions _options;

    public BusyGatewayTests()
    {
        _listener.Start();
        _options = new() { Gateways = [_listener.LocalEndpoint.ToString()!], ProbeTimeout = TimeSpan.FromHours(1) };
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Node_that_is_starting_is_asked_again_after_a_longer_pause()
    {
        var longer = _options.RetryPeriod * 4;
        var time = new LoopTime(longer, longer);
        await using var link = new GatewayLink(_options with { ProbeAgainPeriod = _options.ProbeTimeout }, time, NullLoggerFactory.Instance);
        link.Start();
        using var first = await _listener.AcceptTcpClientAsync(Stop);
        await first.GetStream().WriteAsync(GatewayStarting.Encode("opening its store"), Stop);
        await Eventually.TrueAsync(() => time.IsPaused, "the longer pause", Stop, found: () => link.Trouble);

        time.Advance(longer);
        using var second = await _listener.AcceptTcpClientAsync(Stop);
    }

    [Fact]
    public async Task Node_that_accepts_connections_and_does_not_answer_gets_no_further_ones()
    {
        var period = _options.ProbeAgainPeriod;
        var time = new LoopTime(period, period);
        var finding = new GatewayDialer(_options, time, NullLoggerFactory.Instance).FindAsync(_options.Gateways, Stop);
        using var first = await AcceptQuestionAsync();
        await NextPeriodAsync();
        using var second = await AcceptQuestionAsync();
        for (var i = 0; i < 5; i++)
        {
            await NextPeriodAsync();
        }

        Assert.False(_listener.Pending());
        await second.GetStream().WriteAsync(GatewayStarting.Encode("opening its store"), Stop);
        await first.GetStream().WriteAsync(GatewayStarting.Encode("opening its store"), Stop);
        Assert.True((await finding).IsStarting);

        async Task NextPeriodAsync()
        {
            await Eventually.TrueAsync(() => time.IsPaused, "a pause", Stop);
            time.Advance(period);
        }
    }

    /// <summary>Returns when the client knows that its connection was accepted.</summary>
    private async Task<TcpClient> AcceptQuestionAsync()
    {
        var client = await _listener.AcceptTcpClientAsync(Stop);
        await client.GetStream().ReadExactlyAsync(new byte[GatewayStarting.Request.Length], Stop);
        return client;
    }

    public void Dispose() => _listener.Dispose();
}
