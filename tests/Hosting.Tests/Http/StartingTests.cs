using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: whoever watches a node hears from it all the time that it starts. Method: probes of a member that waits for its hub, and of a node that gets
/// ready meanwhile.
/// </summary>
public sealed class StartingTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.Zero });

    private NodeSettings Hub(int members) => new()
    {
        Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-0"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data"),
        Ports = new(Ports.Free(), Ports.Free(), Ports.Free()), HotRows = 1_000,
        HubMembers = [.. Enumerable.Range(0, members).Select(i => new Sequencing.HubMember(NodeId.Parse($"hub-{i}"), new(IPAddress.Loopback, Ports.Free())))],
    };

    private async Task<(HttpStatusCode Status, string Text)> AskAsync(NodeSettings node, string path)
    {
        using var answer = await _http.GetAsync(new Uri($"http://127.0.0.1:{node.Ports.Http}{path}"), Stop);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync(Stop));
    }

    /// <summary>A node first listens for a moment to check that the port is free. A connection that comes then is reset.</summary>
    private static bool IsRefused(HttpRequestException e) =>
        e.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused or SocketError.ConnectionReset or SocketError.Shutdown };

    [Fact]
    public async Task A_member_that_waits_for_its_hub_is_live_and_says_why_it_is_not_ready()
    {
        var settings = Hub(members: 3);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var starting = NodeHost.StartAsync(settings, TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.None), end.Token);
        var said = "";
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    (_, said) = await AskAsync(settings, "/healthz/ready");
                }
                catch (HttpRequestException e) when (IsRefused(e))
                {
                    // The first moments.
                }

                return starting.IsCompleted || said.Contains("other members", StringComparison.Ordinal);
            },
            "a node that waits", Stop);
        var step = "starting: waiting for the other members of a new hub: hub-1 does not answer; hub-2 does not answer"
            + $" (Raft ports: {string.Join(", ", settings.HubMembers.Skip(1))})";
        Assert.Equal((HttpStatusCode.ServiceUnavailable, $"not ready: {step}\n"), await AskAsync(settings, "/healthz/ready"));
        Assert.Equal((HttpStatusCode.OK, "live\n"), await AskAsync(settings, "/healthz/live"));
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "This node is starting.\n"), await AskAsync(settings, "/metrics"));
        await EachCallerHearsItInHisOwnTermsAsync(settings);

        // Its gateway says the same.
        var probe = await GatewayProbe.AskAsync("127.0.0.1", settings.Ports.Gateway, Eventually.Deadline, TimeProvider.System, Stop);
        Assert.Equal((ProbeResult.Silent, step), (probe.Result, probe.Detail));

        // Nothing is left of a start that was given up.
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
        Assert.True(IsRefused(await Assert.ThrowsAsync<HttpRequestException>(() => AskAsync(settings, "/healthz/live"))));
        Assert.Equal(ProbeResult.Refused, (await GatewayProbe.AskAsync("127.0.0.1", settings.Ports.Gateway, Eventually.Deadline, TimeProvider.System, Stop)).Result);
    }

    private async Task EachCallerHearsItInHisOwnTermsAsync(NodeSettings node)
    {
        var address = $"http://127.0.0.1:{node.Ports.Http}";
        foreach (var (method, path, status, type, words) in new[]
        {
            ("GET", "/v1/flags?watch", 200, "text/event-stream", "\nretry: 1000\n"), ("GET", "/v1/flags/a", 503, "application/problem+json", "\"title\":\"Unavailable\""),
            ("PUT", "/v1/flags/a?watch", 503, "application/problem+json", "\"outcome\":\"NotCommitted\""), ("GET", "/status", 503, "application/problem+json", "is starting"),
            ("HEAD", "/healthz/live", 200, "text/plain", ""), ("OPTIONS", "/healthz/ready", 503, "text/plain", "not ready"), ("POST", "/healthz/live", 405, "application/problem+json", "Use GET"),
        })
        {
            using var request = new HttpRequestMessage(new(method), address + path) { Headers = { { "Accept", "text/event-stream" } } };
            using var answer = await _http.SendAsync(request, Stop);
            Assert.Equal((path, status, type, true), (path, (int)answer.StatusCode, answer.Content.Headers.ContentType?.MediaType, answer.Headers.CacheControl?.NoStore));
            Assert.Contains(words, await answer.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        }

        using var channel = GrpcChannel.ForAddress(address);
        var health = new Grpc.Health.V1.Health.HealthClient(channel);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.NotServing, (await health.CheckAsync(new(), cancellationToken: Stop)).Status);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await health.CheckAsync(new() { Service = "liveness" }, cancellationToken: Stop)).Status);
        var bytes = Marshallers.Create<byte[]>(message => message, message => message);
        using var call = channel.CreateCallInvoker().AsyncUnaryCall(new Method<byte[], byte[]>(MethodType.Unary, "quicksilver.v1.Quicksilver", "Status", bytes, bytes), null, new(cancellationToken: Stop), []);
        var e = await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
        Assert.Equal((StatusCode.Unavailable, "This node is starting. Try again, or use another one."), (e.StatusCode, e.Status.Detail));
    }

    [Fact]
    public async Task The_port_stays_open_when_the_node_takes_it_over()
    {
        var settings = Hub(members: 1);
        using var isOpen = new ManualResetEventSlim();
        var servers = 0;
        var starting = Task.Run(
            () => NodeHost.StartAsync(
                settings, new Impatient(),
                logging =>
                {
                    logging.SetMinimumLevel(LogLevel.None);
                    if (Interlocked.Increment(ref servers) == 2)
                    {
                        // This is the node's own web server. It waits until there is one to take over from.
                        isOpen.Wait(Eventually.Deadline, Stop);
                    }
                },
                Stop),
            Stop);
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    return (await AskAsync(settings, "/metrics")).Status == HttpStatusCode.ServiceUnavailable;
                }
                catch (HttpRequestException e) when (IsRefused(e))
                {
                    // The first moments, where the start has not failed.
                    await (starting.IsCompleted ? starting : Task.CompletedTask);
                    return false;
                }
            },
            "the first server", Stop);
        isOpen.Set();
        await Eventually.TrueAsync(
            async () =>
            {
                // From now on nobody is refused.
                using var probe = new TcpClient();
                await probe.ConnectAsync(IPAddress.Loopback, settings.Ports.Http, Stop);
                return starting.IsCompleted;
            },
            "a started node", Stop);
        await using var node = await starting;
        await Eventually.TrueAsync(async () => await AskAsync(settings, "/healthz/ready") == (HttpStatusCode.OK, "ready\n"), "a ready node", Stop);
        Assert.Equal(HttpStatusCode.OK, (await AskAsync(settings, "/metrics")).Status);
    }

    /// <summary>
    /// Leaves out the first wait of two seconds, after which a node that is still starting answers: most are there by then.
    /// </summary>
    private sealed class Impatient : TimeProvider
    {
        private int _waits;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime == TimeSpan.FromSeconds(2) && Interlocked.Increment(ref _waits) == 1 ? TimeSpan.Zero : dueTime, period);
    }

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }
}
