using System.Buffers;
using Grpc.Core;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// A call that waits for its answer. The caller's code runs only in <see cref="IThreadPoolWorkItem.Execute"/> or on the thread
/// pool.
/// </summary>
internal interface IPendingCall : IThreadPoolWorkItem
{
    /// <summary>Parses the response, with which <see cref="IThreadPoolWorkItem.Execute"/> ends the call.</summary>
    void Accept(in ReadOnlySequence<byte> response);

    /// <summary>Passes a part on, and returns the work that follows from it.</summary>
    IThreadPoolWorkItem AcceptPart(in ReadOnlySequence<byte> part);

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
    private int _partsBytes;

    public IPartReceiver? Parts { get; init; }

    public IThreadPoolWorkItem AcceptPart(in ReadOnlySequence<byte> part)
    {
        _partsBytes += (int)part.Length;
        if (Parts is null || part.IsEmpty || _partsBytes > FrameFormat.MaxPartsBytes)
        {
            throw new MalformedDataException("The node sent a part that the call has not asked for.");
        }

        Parts.Accept(part);
        return Parts;
    }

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
