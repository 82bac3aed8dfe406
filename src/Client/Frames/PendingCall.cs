using System.Buffers;
using Grpc.Core;

namespace Quicksilver.Client.Protocol;

/// <summary>
/// A call that waits for its answer. The caller's code runs only in <see cref="IThreadPoolWorkItem.Execute"/> or on the thread
/// pool.
/// </summary>
internal interface IPendingCall : IThreadPoolWorkItem
{
    /// <summary>Parses the response, with which <see cref="IThreadPoolWorkItem.Execute"/> ends the call.</summary>
    void Accept(in ReadOnlySequence<byte> response);

    /// <summary>Keeps the node's error, with which <see cref="IThreadPoolWorkItem.Execute"/> ends the call.</summary>
    void Refuse(RpcException error);

    /// <summary>Ends the call without an answer of the node.</summary>
    void Fail(RpcException error);

    /// <summary>Fails the call if its deadline has passed. True only the first time.</summary>
    bool TryExpire(TimeProvider time);

    /// <summary>The time since its deadline; negative before it.</summary>
    TimeSpan Overdue(TimeProvider time);
}

/// <param name="limit">From <paramref name="started"/> to its deadline; null for none.</param>
internal sealed class PendingCall<T>(Marshaller<T> marshaller, long started, TimeSpan? limit) : TaskCompletionSource<T>, IPendingCall
    where T : class
{
    private T? _response;
    private RpcException? _error;
    private bool _isExpired;

    public void Accept(in ReadOnlySequence<byte> response) => _response = FrameFormat.ReadBody(marshaller, response);

    public void Refuse(RpcException error) => _error = error;

    public void Execute() => _ = _error is null ? TrySetResult(_response!) : TrySetException(_error);

    public void Fail(RpcException error) =>
        ThreadPool.UnsafeQueueUserWorkItem(
            static failed => failed.Call.TrySetException(failed.Error), (Call: this, Error: error), preferLocal: false);

    public TimeSpan Overdue(TimeProvider time) => time.GetElapsedTime(started) - limit ?? TimeSpan.MinValue;

    public bool TryExpire(TimeProvider time)
    {
        if (_isExpired || Overdue(time) < TimeSpan.Zero)
        {
            return false;
        }

        _isExpired = true;
        Fail(new(new(StatusCode.DeadlineExceeded, "The node did not answer in time.")));
        return true;
    }
}
