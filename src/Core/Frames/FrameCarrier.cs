using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// Sends the unary calls of one session as frames while it has an upgraded connection, and leaves them to gRPC otherwise. No call
/// waits for that connection. Safe for concurrent use.
/// </summary>
/// <param name="http">Adds the token to a request, and follows no redirect. Is disposed with this.</param>
internal sealed partial class FrameCarrier(Uri node, HttpClient http, Func<string> token, TimeProvider time, ILogger logger)
    : Interceptor, IAsyncDisposable
{
    /// <summary>A program that makes fewer calls, such as <c>qs get</c>, does not pay for a second connection.</summary>
    public const int CallsBeforeFrames = 8;

    private static readonly TimeSpan OpenLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(5);

    /// <summary>After a connection that has lasted this long, the pauses begin anew.</summary>
    private static readonly TimeSpan Stable = TimeSpan.FromMinutes(1);

    /// <summary>After a large response the next ones are probably large too, and the node would produce each of them twice.</summary>
    private static readonly TimeSpan UnaryAfterLarge = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, long> _hadLargeResponse = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource<string?> _firstTry = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private Task? _running;
    private volatile FrameConnection? _connection;
    private int _unaryCalls;

    /// <inheritdoc cref="FrameConnection.SinceLastPart"/>
    public TimeSpan? SinceLastPart => _connection?.SinceLastPart;

    /// <summary>True if the first connection is a probe, whose failure the next probe explains.</summary>
    public bool IsProbe { get; init; }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        if (ExpectsLargeResponse(context.Method))
        {
            return FrameFormat.CallOf(CallUnaryAsync(request, context, continuation));
        }

        if (_connection?.TryCall(context.Method, request, context.Options) is { } framed)
        {
            return FrameFormat.CallOf(AwaitFrameAsync(framed, request, context, continuation));
        }

        if (Interlocked.Increment(ref _unaryCalls) == CallsBeforeFrames)
        {
            _ = StartAsync();
        }

        return continuation(request, context);
    }

    /// <summary>
    /// Sends a call as a frame, without the objects of a gRPC call. Null if it must take the ordinary path. After a
    /// <see cref="ResponseTooLargeException"/>, the caller calls <see cref="OnLargeResponse"/>.
    /// </summary>
    public Task<TResponse>? TryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, TRequest request, in CallOptions options, IPartReceiver? parts = null)
        where TResponse : class => ExpectsLargeResponse(method) ? null : _connection?.TryCall(method, request, options, parts);

    public void OnLargeResponse(IMethod method) => _hadLargeResponse[method.Name] = time.GetTimestamp();

    private bool ExpectsLargeResponse(IMethod method) =>
        _hadLargeResponse.TryGetValue(method.Name, out var at) && time.GetElapsedTime(at) < UnaryAfterLarge;

    private async Task<TResponse> AwaitFrameAsync<TRequest, TResponse>(
        Task<TResponse> framed, TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> unary)
        where TRequest : class
        where TResponse : class
    {
        try
        {
            return await framed.ConfigureAwait(false);
        }
        catch (ResponseTooLargeException e)
        {
            OnLargeResponse(context.Method);
            if (!e.MayRepeat)
            {
                throw;
            }
        }

        return await CallUnaryAsync(request, context, unary).ConfigureAwait(false);
    }

    private async Task<TResponse> CallUnaryAsync<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context, AsyncUnaryCallContinuation<TRequest, TResponse> unary)
        where TRequest : class
        where TResponse : class
    {
        using var call = unary(request, context);
        var response = await call.ResponseAsync.ConfigureAwait(false);
        if (((IMessage)response).CalculateSize() > FrameFormat.MaxBodyBytes)
        {
            OnLargeResponse(context.Method);
        }

        return response;
    }

    /// <summary>Begins to keep a connection open. Returns null once the first one is, or why it could not be opened.</summary>
    public Task<string?> StartAsync()
    {
        lock (_gate)
        {
            // The loop must not keep the trace or the other context of the call that happened to start it.
            using (ExecutionContext.SuppressFlow())
            {
                _running ??= Task.Run(RunAsync);
            }
        }

        return _firstTry.Task;
    }

    private async Task RunAsync()
    {
        var pause = FirstPause;
        while (!_stop.IsCancellationRequested)
        {
            var began = time.GetTimestamp();
            var (why, isLasting) = await TryConnectionAsync().ConfigureAwait(false);
            if (_firstTry.Task.IsCompleted || IsProbe || _stop.IsCancellationRequested)
            {
                // Most connections end because their node stops, and the link says that already.
                LogEnded(logger, node.Authority, why);
            }
            else
            {
                LogUnary(logger, node.Authority, why);
            }

            _firstTry.TrySetResult(why);
            if (isLasting)
            {
                pause = LongestPause;
            }
            else if (time.GetElapsedTime(began) > Stable)
            {
                pause = FirstPause;
            }

            await Task.Delay(Backoff.Jittered(pause), time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = 2 * pause < LongestPause ? 2 * pause : LongestPause;
        }

        _firstTry.TrySetResult("the client was closed");
    }

    /// <summary>
    /// Opens a connection and uses it. Returns why it ended or could not be opened, and whether that is likely to stay so.
    /// </summary>
    private async Task<(string Why, bool IsLasting)> TryConnectionAsync()
    {
        using var limit = new CancellationTokenSource(OpenLimit, time);
        using var stopOrLimit = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, limit.Token);
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, $".{FrameFormat.Path}"))
            {
                Version = HttpVersion.Version11, VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Headers = { { "Connection", "Upgrade" }, { "Upgrade", FrameFormat.Protocol } },
            };
            using var response =
                await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, stopOrLimit.Token).ConfigureAwait(false);
            if (response.StatusCode != HttpStatusCode.SwitchingProtocols)
            {
                var status = (int)response.StatusCode;
                var refused = $"the upgrade was answered with status {status}";
                return status is 401 or 429 or >= 500
                    ? (refused, false)
                    : ($"{refused}: probably a proxy does not pass upgrades to {FrameFormat.Protocol} "
                        + "(Istio and Envoy need it in upgrade_configs)", true);
            }

            using var connection =
                new FrameConnection(await response.Content.ReadAsStreamAsync(stopOrLimit.Token).ConfigureAwait(false), token, time);
            var running = connection.RunAsync(stopOrLimit.Token);
            if (await Task.WhenAny(connection.Opened, running).ConfigureAwait(false) == running)
            {
                return (limit.IsCancellationRequested ? "the first frame was not answered" : await running.ConfigureAwait(false), false);
            }

            limit.CancelAfter(Timeout.InfiniteTimeSpan);
            _connection = connection;
            LogFrames(logger, node.Authority);
            _firstTry.TrySetResult(null);
            return (await running.ConfigureAwait(false), false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return (e.Message, false);
        }
        finally
        {
            _connection = null;
        }
    }

    /// <summary>
    /// Calls that still wait for their frames fail. The token source is kept: a late call may still start the loop, which then ends
    /// at once.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task? running;
        lock (_gate)
        {
            running = _running;
        }

        await (running ?? Task.CompletedTask).ConfigureAwait(false);
        http.Dispose();
    }

    [LoggerMessage(1, LogLevel.Debug, "Calls to {Gateway} are sent as frames")]
    private static partial void LogFrames(ILogger logger, string gateway);

    [LoggerMessage(2, LogLevel.Information, "Calls to {Gateway} are sent by gRPC, which is slower than frames: {Why}")]
    private static partial void LogUnary(ILogger logger, string gateway, string why);

    [LoggerMessage(3, LogLevel.Debug, "No connection for frames to {Gateway}: {Why}")]
    private static partial void LogEnded(ILogger logger, string gateway, string why);
}
