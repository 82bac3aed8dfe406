using Grpc.Core;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// Carries the single requests of a session that has begun with frames, so that no probe has shown what a proxy passes on. After a call
/// that has not reached the node, the next ones take the other carrier. The caller repeats the call, as after any loss.
/// </summary>
/// <param name="open">Gets true for the second carrier.</param>
internal sealed class EitherCalls(Func<bool, CallInvoker> open) : UnaryInvoker
{
    private readonly Lazy<CallInvoker>[] _carriers = [new(() => open(false)), new(() => open(true))];
    private volatile int _current;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        FrameFormat.CallOf(CallAsync(_current, method, options, request));

    private async Task<TResponse> CallAsync<TRequest, TResponse>(int carrier, Method<TRequest, TResponse> method, CallOptions options, TRequest request)
        where TRequest : class
        where TResponse : class
    {
        using var call = _carriers[carrier].Value.AsyncUnaryCall(method, host: null, options, request);
        try
        {
            return await call.ResponseAsync.ConfigureAwait(false);
        }
        catch (RpcException e) when (e.StatusCode is not (StatusCode.Cancelled or StatusCode.DeadlineExceeded) && e.Trailers.Get("quicksilver-error") is null)
        {
            _current = 1 - carrier;

            // A proxy's refusal of one path is not the node's refusal of the caller.
            throw new RpcException(new(StatusCode.Unavailable, e.Status.Detail, e.Status.DebugException));
        }
    }
}
