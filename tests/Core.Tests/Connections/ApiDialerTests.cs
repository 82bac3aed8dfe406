using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a client with credentials does not stay on a connection that is silent. Method: a port that takes connections and never answers, on the real clock.
/// </summary>
public sealed class ApiDialerTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly TcpListener _port = new(IPAddress.Loopback, 0);
    private readonly ApiDialer _dialer;
    private readonly FoundGateway _found;

    public ApiDialerTests()
    {
        _port.Start();
        var gateway = _port.LocalEndpoint.ToString()!;

        // Neither heartbeats nor time-outs of calls end anything here.
        var never = TimeSpan.FromHours(1);
        var options = new GatewayLinkOptions { Gateways = [gateway], HeartbeatPeriod = never, ResponseTimeout = never, ProbeTimeout = never };
        using var credentials = Credentials.Create("shop", new(1, 2), []);
        var file = _directory.Sub("shop.key");
        File.WriteAllText(file, credentials.ToString());
        var loggers = NullLoggerFactory.Instance;
        _dialer = new(options, new CredentialFiles(file, authorities: null, TimeProvider.System, loggers), TimeProvider.System, loggers);
        var hello = new GatewayHello("", "", NodeId.Parse("eu-0"), RegionName.Parse("eu"), NodeRole.Replica, [gateway]);
        _found = new(gateway, new(ProbeResult.Quicksilver, hello, "", new(IPAddress.None, 0)));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private async Task<(Task Call, Socket Accepted)> CallAsync(IGatewayConnection connection)
    {
        var call = (await connection.OpenAsync(Stop)).Node.PingAsync().AsTask();
        call.ObserveException();
        return (call, await _port.AcceptSocketAsync(Stop).AsTask().WaitAsync(Eventually.Deadline, Stop));
    }

    [Fact]
    public async Task The_next_session_does_not_get_the_connection_of_the_last_one()
    {
        var lost = _dialer.Create(_found);
        using var first = (await CallAsync(lost)).Accepted;
        await lost.DisposeAsync();
        await using var next = _dialer.Create(_found);
        using var second = (await CallAsync(next)).Accepted;
        Assert.NotEqual(first.RemoteEndPoint, second.RemoteEndPoint);
    }

    [Fact]
    public async Task The_clock_of_a_start_stands_still_while_a_gateway_that_has_accepted_is_asked_for_the_first_time()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        var (clock, loggers) = (new StartClock(time), NullLoggerFactory.Instance);
        var options = new GatewayLinkOptions { Gateways = [_found.Gateway!], ProbeTimeout = TimeSpan.FromHours(1) };
        using var dialer = new ApiDialer(options, new CredentialFiles(_directory.Sub("shop.key"), authorities: null, time, loggers), clock, loggers);
        bool StandsStill()
        {
            var before = clock.GetTimestamp();
            time.Advance(TimeSpan.FromMilliseconds(1));
            return clock.GetTimestamp() == before;
        }

        var finding = dialer.FindAsync(options.Gateways, Stop);
        using (await _port.AcceptSocketAsync(Stop))
        {
            await Eventually.TrueAsync(StandsStill, "the pause of the clock", Stop);
            _port.Stop();
        }

        Assert.Null((await finding).Gateway);
        Assert.False(StandsStill());
    }

    [Fact]
    public async Task After_a_request_for_frames_without_an_answer_the_next_probe_is_a_single_call()
    {
        var (time, loggers) = (new FakeTimeProvider(TimeProvider.System.GetUtcNow()), NullLoggerFactory.Instance);
        var options = new GatewayLinkOptions { Gateways = [_found.Gateway!], StartsWithFrames = true };
        using var dialer = new ApiDialer(options, new FixedToken("token", Uri.UriSchemeHttps, new([], time)), time, loggers);

        // Frames are an upgrade of HTTP/1.1, and gRPC offers HTTP/2 in the first message of TLS.
        static async Task<bool> OffersHttp2Async(Socket accepted)
        {
            var hello = new byte[16 << 10];
            var length = await accepted.ReceiveAsync(hello, Stop);
            return hello.AsSpan(0, length).IndexOf("\u0000\u0003\u0002h2"u8) >= 0;
        }

        var finding = dialer.FindAsync(options.Gateways, Stop);
        using var first = await _port.AcceptSocketAsync(Stop);
        Assert.False(await OffersHttp2Async(first));
        time.Advance(options.ProbeTimeout * ProbeLimit.MaxPatience);
        Assert.Contains("no answer in time", (await finding).Problem, StringComparison.Ordinal);

        dialer.FindAsync(options.Gateways, Stop).ObserveException();
        using var second = await _port.AcceptSocketAsync(Stop);
        Assert.True(await OffersHttp2Async(second));
    }

    [Fact(Explicit = true)]
    public async Task A_silent_connection_that_no_heartbeat_takes_ends_within_ten_seconds()
    {
        await using var connection = _dialer.Create(_found);
        var (call, accepted) = await CallAsync(connection);
        using (accepted)
        {
            await Assert.ThrowsAsync<Grpc.Core.RpcException>(() => call.WaitAsync(TimeSpan.FromSeconds(10), Stop));
        }
    }

    public void Dispose()
    {
        _dialer.Dispose();
        _port.Dispose();
        _directory.Dispose();
    }
}
