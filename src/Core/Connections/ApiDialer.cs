using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds nodes at their HTTP ports, for a client that does not use Orleans. It calls a gateway that is <c>host:port</c> by gRPC, and
/// one that is a URL by <see cref="PlainCalls"/>. If a proxy does not pass on the one, the probe tries the other.
/// </summary>
/// <remarks>
/// Each session and each probe has a connection pool of its own, except for <see cref="ProbedPools"/>. A shared pool would give the next
/// session the silent connection that the last one was lost with.
/// </remarks>
internal sealed class ApiDialer : IGatewayDialer, IDisposable
{
    private const long NoTurn = -1, Queued = -2;

    /// <summary>A session can have several connections, and its heartbeat takes only one. HTTP/2 pings end any other that is silent within 10 s.</summary>
    private static readonly TimeSpan PingAfter = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PingTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Limits the probes of all clients in this process. With many more handshakes at a time, none would end in its time.</summary>
    private static readonly SemaphoreSlim s_handshakes = new(64);

    private readonly GatewayLinkOptions _options;
    private readonly TokenSource _credentials;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly ProbedPools _probed = new();

    // Null for an application, and after the first search.
    private StartClock? _start;
    private int _connections;
    private long _firstTurnAt = NoTurn;

    /// <summary>The gateways whose last probe got no answer to its request for frames. A proxy may swallow only that request.</summary>
    private readonly ConcurrentDictionary<string, bool> _silentToFrames = [];

    public ApiDialer(GatewayLinkOptions options, TokenSource credentials, TimeProvider time, ILoggerFactory loggers)
    {
        (_options, _credentials, _time, _loggers) = (options, credentials, StartClock.Unpaused(time), loggers);
        _start = time as StartClock;
    }

    /// <summary>To append to the error of a call that has arrived as HTTP/1.1; empty for any other.</summary>
    public static string AdviceOnProxy(RpcException e) => e.Status.Detail.Contains("HTTP/1.1", StringComparison.Ordinal)
        ? "; a proxy must pass gRPC on over HTTP/2, for all paths that begin with /quicksilver. (docs/proxies.md)"
        : "";

    /// <inheritdoc/>
    public TimeSpan? SinceFirstTurn => Volatile.Read(ref _firstTurnAt) switch
    {
        NoTurn => null,
        Queued => TimeSpan.Zero,
        var at => _time.GetElapsedTime(at),
    };

    private bool IsAnonymous => _credentials == FixedToken.None;

    private bool IsSecured(string gateway) => AddressOf(gateway).Scheme == Uri.UriSchemeHttps && _options.Transport is null;

    /// <param name="accepted">Is completed when the gateway has accepted a connection.</param>
    /// <param name="limit">Hears of the server's certificate.</param>
    private HttpClient NewPool(string gateway, bool followsRedirects = true, TaskCompletionSource? accepted = null, ProbeLimit? limit = null)
    {
        if (_options.Transport is { } transport)
        {
            // Only a node that calls itself has a certificate here.
            return new NodeHttp { Proxy = ProxyUse.Never }.Open(AddressOf(gateway), transport.ForClient(Probe.JudgeGateway));
        }

        var http = IsAnonymous || GatewayAddress.IsUrl(gateway) ? new() : ClientTokens.Http with { FollowsRedirects = followsRedirects };
        http = limit is null ? http : http with { ProblemOfServer = limit.OnCertificate };

        // No call waits for the connection of the frames, which is the one that follows no redirects.
        var timeout = limit?.Longest ?? _options.ProbeTimeout * (followsRedirects ? 1 : ProbeLimit.MaxPatience);
        var pool = http.Open(AddressOf(gateway), _credentials, handler =>
        {
            (handler.EnableMultipleHttp2Connections, handler.ConnectTimeout) = (true, timeout);
            (handler.KeepAlivePingDelay, handler.KeepAlivePingTimeout) = (PingAfter, PingTimeout);
            handler.ConnectCallback = accepted is null ? null : (context, stop) => ConnectAsync(context.DnsEndPoint, accepted, stop);
        });
        pool.MaxResponseContentBufferSize = Limits.MaxMessageBytes;
        return pool;
    }

    private static async ValueTask<Stream> ConnectAsync(EndPoint address, TaskCompletionSource accepted, CancellationToken stop)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, stop).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        accepted.TrySetResult();
        return new NetworkStream(socket, ownsSocket: true);
    }

    private Uri AddressOf(string gateway) =>
        new(GatewayAddress.IsUrl(gateway) ? gateway : $"{(_options.Transport is null ? _credentials.Scheme : Uri.UriSchemeHttps)}://{gateway}");

    private CallInvoker UnaryCallsTo(string gateway, HttpClient pool, bool isPlain) =>
        isPlain ? new PlainCalls(AddressOf(gateway), pool, _time) : GrpcCallsTo(gateway, pool);

    /// <summary>For a node that has answered only frames so far.</summary>
    private EitherCalls UnknownCallsTo(string gateway, HttpClient pool) =>
        new(isOther => UnaryCallsTo(gateway, pool, isPlain: HasPath(gateway) || GatewayAddress.IsUrl(gateway) != isOther));

    /// <summary>gRPC cannot reach a node below a path.</summary>
    private bool HasPath(string gateway) => AddressOf(gateway).AbsolutePath != "/";

    private FrameCarrier NewFrames(string gateway, HttpClient pool, bool isProbe) =>
        new(AddressOf(gateway), pool, () => _credentials.Token, _time, _loggers.CreateLogger<FrameCarrier>()) { IsProbe = isProbe };

    private CallInvoker GrpcCallsTo(string gateway, HttpClient pool) =>
        GrpcChannel.ForAddress(AddressOf(gateway), new() { HttpClient = pool, MaxReceiveMessageSize = Limits.MaxMessageBytes })
            .CreateCallInvoker();

    /// <inheritdoc/>
    public Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop) => FindAsync(gateways, patience: 1, stop);

    /// <inheritdoc/>
    public async Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, int patience, CancellationToken stop)
    {
        var (start, began) = (Interlocked.Exchange(ref _start, null), _time.GetTimestamp());
        var accepted = gateways.Select(_ => new TaskCompletionSource()).ToList();
        var asked = gateways.Zip(accepted, (gateway, signal) =>
            start is null ? AskAsync(gateway, signal, patience, stop) : AskFirstAsync(gateway, signal, start, stop)).ToList();
        if (await Probe.FirstAsync(asked, _options.PreferenceGrace, _time, stop).ConfigureAwait(false) is { } first)
        {
            return new(gateways[first], await asked[first].ConfigureAwait(false));
        }

        var probes = await Task.WhenAll(asked).ConfigureAwait(false);
        var isRefused = Array.TrueForAll(probes, probe => probe.Result == ProbeResult.Closed);
        var problem = string.Join("; ", probes.Select((probe, i) => $"{gateways[i]} {probe.Detail.TrimEnd('.')}"));
        return new(null, null, problem, isRefused, isRefused)
        {
            Failure = isRefused ? $"The client is not admitted: {problem}." : null,
            IsStarting = Array.Exists(probes, probe => probe.Starting is not null),
            IsBusy = gateways.Any(IsSecured) && _time.GetElapsedTime(began) >= _options.ProbeTimeout / 2
                && (accepted.TrueForAll(signal => signal.Task.IsCompleted) || ThreadPoolWatch.WasStarvedWithin(_options.ProbeTimeout)),
        };
    }

    /// <summary>
    /// The first question loads and compiles TLS and HTTP/2. That is part of the start, once the gateway is known to be there.
    /// </summary>
    private async Task<Probe> AskFirstAsync(string gateway, TaskCompletionSource accepted, StartClock start, CancellationToken stop)
    {
        var asked = AskAsync(gateway, accepted, patience: 1, stop);
        await Task.WhenAny(asked, accepted.Task).ConfigureAwait(false);
        using var starting = start.Pause(isLast: false);
        return await asked.ConfigureAwait(false);
    }

    private async Task<Probe> AskAsync(string gateway, TaskCompletionSource accepted, int patience, CancellationToken stop)
    {
        using var limit = IsSecured(gateway) ? new ProbeLimit(_options.ProbeTimeout, patience, _time, stop) : null;
        var connection = new ProbedConnection(null, null);
        Probe? probe = null;
        SemaphoreSlim? entered = null;
        try
        {
            if (limit is not null)
            {
                Interlocked.CompareExchange(ref _firstTurnAt, Queued, NoTurn);
                await s_handshakes.WaitAsync(stop).ConfigureAwait(false);
                entered = s_handshakes;
                Interlocked.CompareExchange(ref _firstTurnAt, _time.GetTimestamp(), Queued);
            }

            var (isUrl, ended) = (GatewayAddress.IsUrl(gateway), limit?.Start() ?? stop);
            if (limit is not null && _options is { UseFrames: true, StartsWithFrames: true } && _probed.IsKeeping
                && !_silentToFrames.TryRemove(gateway, out _))
            {
                // An application needs frames anyway, and any other connection would cost both sides a second handshake.
                connection = new(null, NewFrames(gateway, NewPool(gateway, followsRedirects: false, accepted, limit), isProbe: true));
                var opened = connection.Frames!.StartAsync();
                await ((Task)opened).WaitAsync(limit.Longest, _time, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

                // Disposing the connection also completes the task.
                var isAnswered = opened.IsCompleted;
                if (isAnswered && await opened.ConfigureAwait(false) is null)
                {
                    connection = connection with { Pool = NewPool(gateway) };
                    return probe = await SendHelloAsync(gateway, UnknownCallsTo(gateway, connection.Pool).Intercept(connection.Frames), limit, ended, stop)
                        .ConfigureAwait(false);
                }

                connection.Dispose();
                if (!isAnswered)
                {
                    _silentToFrames[gateway] = true;
                    return new(ProbeResult.Refused, null, "does not respond as the HTTP port of a node (no answer in time)");
                }
            }

            var pool = NewPool(gateway, accepted: accepted, limit: limit);
            connection = new(pool, null);
            probe = await SendHelloAsync(gateway, UnaryCallsTo(gateway, pool, isUrl), limit, ended, stop).ConfigureAwait(false);
            if (probe.MayNeedOtherCarrier && !HasPath(gateway)
                && await SendHelloAsync(gateway, UnaryCallsTo(gateway, pool, !isUrl), limit, ended, stop).ConfigureAwait(false) is var other
                && (other.Result != ProbeResult.Refused || other.Starting is not null))
            {
                probe = other;
            }

            return probe;
        }
        finally
        {
            entered?.Release();
            _probed.Keep(probe, connection);
        }
    }

    /// <param name="ended">Is cancelled at the end of the limit too.</param>
    private async Task<Probe> SendHelloAsync(
        string gateway, CallInvoker calls, ProbeLimit? limit, CancellationToken ended, CancellationToken stop)
    {
        try
        {
            var node = new Node.NodeClient(calls);
            var deadline = _time.GetUtcNow() + (limit?.Longest ?? _options.ProbeTimeout);
            var address = AddressOf(gateway) is var url && GatewayAddress.IsUrl(gateway) ? $"{url.Host}:{url.Port}" : gateway;
            var hello = await node.HelloAsync(new() { Address = address }, deadline: deadline.UtcDateTime, cancellationToken: ended)
                .ConfigureAwait(false);
            return new(
                ProbeResult.Quicksilver, new("", "", NodeId.Parse(hello.Node), RegionName.Parse(hello.Region), (NodeRole)(byte)hello.Role, [gateway]), "", new(IPAddress.None, 0))
            {
                IsDirect = hello.IsOwnAddress, IsPlain = calls is PlainCalls,
            };
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied)
        {
            return new(ProbeResult.Closed, null, $"refuses {(IsAnonymous ? "a client without" : "the")} credentials: {e.Status.Detail}");
        }
        catch (RpcException e) when (e.Status.DebugException?.GetBaseException() is NoTokenException none)
        {
            return new(ProbeResult.Closed, null, $"was not asked. {none.Message}");
        }
        catch (RpcException e) when (e.Status.DebugException?.GetBaseException() is UntrustedNodeException untrusted)
        {
            return new(ProbeResult.Refused, null, $"is not trusted: {untrusted.Problem}");
        }
        catch (RpcException e) when (e.Status is { StatusCode: StatusCode.Unavailable, DebugException: null })
        {
            return new(ProbeResult.Refused, null, $"answers that it is unavailable: {e.Status.Detail}") { Starting = e.Status.Detail };
        }
        catch (RpcException e) when (!stop.IsCancellationRequested)
        {
            var isLate = e.StatusCode == StatusCode.DeadlineExceeded || limit?.IsOver == true;
            var why = isLate || e.Status.Detail is "" ? "no answer in time" : e.Status.Detail;
            var isClear = IsAnonymous && !IsSecured(gateway);
            var node = isClear ? "a node without TLS" : "a node";
            var isAbsent = isLate
                || e.Status.DebugException?.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            var advice = isClear && !isAbsent && !(calls is PlainCalls && e.Status.DebugException is null) ? "; a node with TLS needs Credentials" : "";
            return new(ProbeResult.Refused, null, $"does not respond as the HTTP port of {node} ({why}){advice}{AdviceOnProxy(e)}")
            {
                MayNeedOtherCarrier = !isAbsent,
            };
        }
        catch (FormatException e)
        {
            return new(ProbeResult.SomethingElse, null, $"is not a node: {e.Message}");
        }
    }

    /// <inheritdoc/>
    public IGatewayConnection Create(FoundGateway found)
    {
        var gateway = found.Gateway!;
        var probed = _probed.Take(found.Probe);
        var pool = probed?.Pool ?? NewPool(gateway);
        var unary = probed?.Frames is null ? UnaryCallsTo(gateway, pool, found.Probe!.IsPlain) : UnknownCallsTo(gateway, pool);
        var frames = probed?.Frames ?? (_options.UseFrames ? NewFrames(gateway, NewPool(gateway, followsRedirects: false), isProbe: false) : null);
        var calls = new GrpcCalls(new(frames is null ? unary : unary.Intercept(frames)), _options.ResponseTimeout, _time) { Frames = frames };
        return new Connection(found, pool, frames, calls, _options, _time)
        {
            // Other services have only gRPC, and say so in their errors. Settings and flags never call them.
            Channel = found.Probe!.IsPlain && !GatewayAddress.IsUrl(gateway) ? GrpcCallsTo(gateway, pool) : unary,
            IsChecked = Interlocked.Increment(ref _connections) > 1,
        };
    }

    public void Dispose()
    {
        _probed.Dispose();
        _credentials.Dispose();
    }

    /// <summary>A session with one node. Owns the pool, whose connections come and go.</summary>
    private sealed class Connection(
        FoundGateway found, HttpClient pool, FrameCarrier? frames, GrpcCalls calls, GatewayLinkOptions options, TimeProvider time)
        : IGatewayConnection
    {
        // Not disposed: callbacks of calls may still register or run after this is closed. It holds nothing that has to be given back.
        private readonly CancellationTokenSource _lost = new();
        private Task _heartbeat = Task.CompletedTask;

        public required CallInvoker Channel { get; init; }

        /// <summary>False for the first connection of a client, whose first call would only wait for the check.</summary>
        public required bool IsChecked { get; init; }

        public async Task<LinkSession> OpenAsync(CancellationToken stop)
        {
            if (options.RequiresFrames && await frames!.StartAsync().WaitAsync(stop).ConfigureAwait(false) is { } problem)
            {
                throw new IOException(problem);
            }

            if (IsChecked)
            {
                await CheckAsync(stop).WaitOrAbandonAsync(options.ProbeTimeout * 2, time, stop).ConfigureAwait(false);
            }

            _heartbeat = BeatAsync();
            return new(calls, found.Probe!.Hello!, found.Gateway!, _lost.Token) { Channel = Channel, IsDirect = found.Probe.IsDirect };
        }

        /// <summary>Opens the connection that calls will use. A load balancer may send it to another node than the probe, even a silent one.</summary>
        private async Task CheckAsync(CancellationToken stop)
        {
            if (frames is not null)
            {
                await ((Task)frames.StartAsync()).WaitAsync(options.ProbeTimeout, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            // Any end of the ping shows that the node is not silent. Calls report what else is wrong.
            await ((Task)calls.PingAsync().AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        private async Task BeatAsync()
        {
            await Heartbeat.RunAsync(calls.PingAsync, () => frames?.SinceLastPart, options, time, _lost.Token).ConfigureAwait(false);
            await _lost.CancelAsync().ConfigureAwait(false);
        }

        public void Drop() => _ = _lost.CancelAsync();

        public async ValueTask DisposeAsync()
        {
            await _lost.CancelAsync().ConfigureAwait(false);
            await _heartbeat.ConfigureAwait(false);
            if (frames is not null)
            {
                await frames.DisposeAsync().ConfigureAwait(false);
            }

            pool.Dispose();
        }
    }
}
