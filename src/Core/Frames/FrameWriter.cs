using System.Buffers;
using Google.Protobuf;
using Quicksilver.Client;

namespace Quicksilver.Core.Protocol;

/// <summary>
/// Writes the frames of a connection, in the order in which they were added. Frames that wait share a write. Safe for concurrent
/// use.
/// </summary>
/// <param name="onFailed">Is told once if a write fails. Nothing is written afterwards.</param>
internal sealed class FrameWriter(Stream stream, Action<Exception> onFailed)
{
    private const int BufferBytes = 128 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<Outgoing> _queue = new();
    private TaskCompletionSource? _drained;
    private bool _isWriting;
    private bool _isEnded;
    private long _unsentBytes;
    private long _writes;

    private readonly record struct Outgoing(FrameHead Head, IMessage? Body, int BodyBytes, IDisposable? Held);

    /// <summary>Bytes of the bodies that wait.</summary>
    public long UnsentBytes => Volatile.Read(ref _unsentBytes);

    /// <summary>The number of the write that is under way; null if none is. It stays the same while the other side does not read.</summary>
    public long? CurrentWrite => Volatile.Read(ref _isWriting) ? Volatile.Read(ref _writes) : null;

    /// <summary>Queues a frame, which <see cref="Flush"/> sends.</summary>
    /// <param name="held">Is disposed just before the frame is written, or when that will not happen.</param>
    public void Add(FrameHead head, IMessage? body = null, int bodyBytes = 0, IDisposable? held = null)
    {
        lock (_gate)
        {
            if (!_isEnded)
            {
                _unsentBytes += bodyBytes;
                _queue.Enqueue(new(head, body, bodyBytes, held));
                return;
            }
        }

        held?.Dispose();
    }

    /// <summary>Starts a write, unless one is under way. Does not block.</summary>
    /// <param name="expectsMore">False if other work of the process is unlikely to add frames to this connection.</param>
    public void Flush(bool expectsMore = true)
    {
        lock (_gate)
        {
            if (_isWriting || _queue.Count == 0)
            {
                return;
            }

            _isWriting = true;
        }

        _ = WriteAsync(expectsMore);
    }

    /// <summary>Takes no more frames. Completes when the others are written or a write has failed.</summary>
    public Task EndAsync()
    {
        lock (_gate)
        {
            _isEnded = true;
        }

        Flush();
        lock (_gate)
        {
            return _isWriting ? (_drained ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
        }
    }

    private async Task WriteAsync(bool expectsMore)
    {
        // Work that waits for a thread is probably about to add frames, and a write costs more than a call.
        if (expectsMore && ThreadPool.PendingWorkItemCount > 0)
        {
            await default(PoolYield);
        }

        var buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        try
        {
            while (true)
            {
                await stream.WriteAsync(buffer.AsMemory(0, Fill(buffer))).ConfigureAwait(false);
                if (TryStop())
                {
                    return;
                }

                // The thread may still be that of the caller whose frame was first.
                await default(PoolYield);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            onFailed(e);
            Discard();
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private bool TryStop()
    {
        lock (_gate)
        {
            _writes++;
            if (_queue.Count > 0)
            {
                return false;
            }

            _isWriting = false;
            _drained?.TrySetResult();
            return true;
        }
    }

    private int Fill(byte[] buffer)
    {
        var length = 0;
        while (length + FrameFormat.MaxFrameBytes <= BufferBytes && TryTake(out var frame))
        {
            frame.Held?.Dispose();
            length += FrameFormat.WriteHead(buffer.AsSpan(length), frame.Head, frame.BodyBytes);
            frame.Body?.WriteTo(buffer.AsSpan(length, frame.BodyBytes));
            length += frame.BodyBytes;
        }

        return length;
    }

    private bool TryTake(out Outgoing frame)
    {
        lock (_gate)
        {
            var isTaken = _queue.TryDequeue(out frame);
            _unsentBytes -= frame.BodyBytes;
            return isTaken;
        }
    }

    private void Discard()
    {
        lock (_gate)
        {
            _isEnded = true;
        }

        while (TryTake(out var frame))
        {
            frame.Held?.Dispose();
        }

        TryStop();
    }
}
