using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Client.Tests;

/// <summary>
/// Goal: a gateway that goes away in the middle of the start of a session holds neither the link nor its owner. Method: a real Orleans client, and a
/// listener that follows its protocol up to the preamble.
/// </summary>
public sealed class LinkStartTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_gateway_that_goes_away_before_a_call_can_be_made_is_left_and_asked_again(bool resets)
    {
        await using var gateway = new HalfOpenGateway(resets);
        var options = new GatewayLinkOptions
        {
            Gateways = [gateway.Address], RetryPeriod = TimeSpan.FromMilliseconds(20), ConnectTimeout = resets ? TimeSpan.FromHours(1) : TimeSpan.FromMilliseconds(500),
        };
        var link = new GatewayLink(options, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        await Eventually.TrueAsync(() => gateway.Connections >= 2 && gateway.Hellos >= 2, "a second try", Stop);
        Assert.Null(link.Current);
        await link.DisposeAsync().AsTask().WaitAsync(Patience, Stop);
    }

    [Fact]
    public async Task A_connection_that_fails_is_not_logged_as_a_host_that_failed_to_start()
    {
        await using var gateway = new HalfOpenGateway(resets: true);
        using var warnings = new LogLines();
        using var shown = LoggerFactory.Create(logging => logging.AddProvider(warnings).SetMinimumLevel(LogLevel.Warning));
        var options = new GatewayLinkOptions { Gateways = [gateway.Address], ConnectTimeout = TimeSpan.FromHours(1) };
        await using (var link = new GatewayLink(options, TimeProvider.System, shown))
        {
            link.Start();
            await Eventually.TrueAsync(() => gateway.Connections >= 3, "a third try", Stop);
        }

        Assert.True(warnings.Has($"Connecting to gateway {gateway.Address} failed"));
        Assert.False(warnings.Has("Hosting failed") || warnings.Has("manifest provider"), string.Join('\n', warnings.Lines));
    }

    /// <summary>Where packets were lost a question stays lost, and the way may be open again for the next.</summary>
    [Fact]
    public async Task A_gateway_that_does_not_answer_is_asked_again_long_before_the_question_ends()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var time = new FakeTimeProvider();
        await using var link = new GatewayLink(new() { Gateways = [silent.LocalEndpoint.ToString()!], ProbeTimeout = TimeSpan.FromHours(1) }, time, NullLoggerFactory.Instance);
        link.Start();
        using var first = await silent.AcceptTcpClientAsync(Stop);
        var second = silent.AcceptTcpClientAsync(Stop).AsTask();
        var begun = time.GetTimestamp();
        await Eventually.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100));
                return second.IsCompleted;
            },
            "another question", Stop);
        (await second).Dispose();
        Assert.InRange(time.GetElapsedTime(begun), TimeSpan.FromMilliseconds(400), TimeSpan.FromMinutes(30));
    }

    /// <summary>A question without time ends before anything waits for it, as one to a near gateway can.</summary>
    [Fact]
    public async Task A_question_that_ends_at_once_does_not_wait_for_the_time_of_the_next()
    {
        await using var gateway = new HalfOpenGateway(resets: false);
        var options = new GatewayLinkOptions { Gateways = [gateway.Address], ProbeTimeout = TimeSpan.Zero };
        var dialer = new GatewayDialer(options, new FakeTimeProvider(), NullLoggerFactory.Instance);
        var found = await dialer.FindAsync(options.Gateways, Stop).WaitAsync(Patience, Stop);
        Assert.Contains($"{gateway.Address} does not respond", found.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_gateway_that_answered_and_is_slow_to_connect_is_not_said_to_be_silent()
    {
        await using var gateway = new HalfOpenGateway(resets: false);
        await using var link = new GatewayLink(
            new() { Gateways = [gateway.Address], ConnectTimeout = TimeSpan.FromHours(1) }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        await Eventually.TrueAsync(() => link.Trouble.Contains($"{gateway.Address} answers", StringComparison.Ordinal), "an answer", Stop);
        var e = await Assert.ThrowsAsync<Model.QuicksilverException>(() => link.ConnectAsync(TimeSpan.FromMilliseconds(1), Stop).AsTask());
        Assert.Contains("not complete in time", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("Check the addresses", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_link_whose_order_of_gateways_failed_once_looks_for_one_nevertheless()
    {
        await using var gateway = new HalfOpenGateway(resets: true);
        var asked = 0;
        await using var link = new GatewayLink(
            new() { Gateways = [gateway.Address], RetryPeriod = TimeSpan.FromMilliseconds(20) }, TimeProvider.System, NullLoggerFactory.Instance,
            () => Interlocked.Increment(ref asked) == 1 ? throw new InvalidOperationException("no order") : new[] { gateway.Address });
        link.Start();
        await Eventually.TrueAsync(() => gateway.Hellos > 0, "a hello", Stop);
    }
}
