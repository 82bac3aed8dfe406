using Grpc.Core;
using Quicksilver.Api.AdminProtocol;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// The client of <see cref="AdminService"/> at the HTTP port of one node. Its methods throw <see cref="QuicksilverException"/>.
/// </summary>
internal sealed class AdminEntry(LinkSession session, TimeProvider time)
{
    /// <summary>More than any grain method may take. A silent node is found much earlier, by the session's heartbeat.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMinutes(3);

    /// <summary>Between the attempts of a call that is over the principal's limit of calls. A walk sends many at once.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Admin.AdminClient _client = new(session.Channel);

    public LinkSession Session => session;

    public Task<Reached> ReachAsync(ReachRequest request, CancellationToken cancellation) =>
        SendAsync(options => _client.ReachAsync(request, options), cancellation);

    public async Task<Payload> CallAsync(AdminCall call, CancellationToken cancellation)
    {
        var request = new CallRequest
        {
            Gateway = call.Gateway, Method = call.Method, Key = call.Key, Arguments = { call.Arguments.Select(one => one.ToBytes()) },
        };
        var response = await SendAsync(options => _client.CallAsync(request, options), cancellation).ConfigureAwait(false);

        // As Orleans does, so that tools handle an unknown method in one way.
        return response.IsUnknown
            ? throw new TypeLoadException($"The node runs a version without the call {call.Method}. Upgrade it.")
            : response.Result.ToPayload();
    }

    private async Task<T> SendAsync<T>(Func<CallOptions, AsyncUnaryCall<T>> send, CancellationToken cancellation)
    {
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.Lost);
        try
        {
            var options = new CallOptions(deadline: (time.GetUtcNow() + CallTimeout).UtcDateTime, cancellationToken: bound.Token);
            for (var began = time.GetTimestamp(); ;)
            {
                try
                {
                    return await GrpcCalls.CallAsync(send(options)).ConfigureAwait(false);
                }
                catch (RpcException e) when (WasNotRun(e) && time.GetElapsedTime(began) < ClusterWalk.AnswerTimeout)
                {
                    await Task.Delay(Backoff.Jittered(Pause), time, cancellation).ConfigureAwait(false);
                }
            }
        }
        catch (RpcException e)
        {
            cancellation.ThrowIfCancellationRequested();
            var message = bound.IsCancellationRequested
                ? $"The connection to {session.Gateway} was lost."
                : $"{ReasonOf(e).TrimEnd('.')}{ApiDialer.AdviceOnProxy(e)}.";
            var stated = ReasonNames.FromHeader<ErrorReasons>(e.Trailers.GetValue(ReasonNames.Header));
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, message, inner: e)
            {
                Reasons = stated,
            };
        }
    }

    /// <summary>True if the node was too busy for the call, or for the connection that it needed.</summary>
    private static bool WasNotRun(RpcException e) => e.Trailers.GetValue("quicksilver-error") == nameof(QuicksilverErrorCode.Overloaded)
        || e.Status is { StatusCode: StatusCode.Cancelled, DebugException: OperationCanceledException { InnerException: TimeoutException } };

    private string ReasonOf(RpcException e) => e.Status.Detail is { Length: > 0 } detail
        ? detail
        : $"{session.Gateway} did not answer ({e.Status.DebugException?.GetBaseException().Message.TrimEnd('.') ?? $"{e.StatusCode}"})";
}
