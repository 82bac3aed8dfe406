using System.Buffers;
using Google.Protobuf;

namespace Quicksilver.Client.Protocol;

/// <summary>
/// Writes the frames of a connection. Frames that wait share a write. A body that is too large for one frame is sent in parts, and all other frames go
/// before its next part. Safe for concurrent use.
/// </summary>
/// <param name="onFailed">Is told once if a write fails. Nothing is written afterwards.</param>
internal sealed class FrameWriter(Stream stream, Action<Exception> onFailed)
{
    /// <summary>A write takes no further small frame once it has this many bytes.</summary>
    private const int SmallBytes = 64 * 1024;

    private const int BufferBytes = SmallBytes + (2 * FrameFormat.MaxFrameBytes);

    private readonly Lock _gate = new();
    private readonly Queue<Outgoing> _small = new();
    private readonly Queue<Outgoing> _large = new();
    private TaskCompletionSource? _drained;
    private bool _isWriting;
    private bool _isEnded;
    private long _unsentBytes;
    private long _writes;

    // Only the loop uses these: the large body whose parts it is sending, and how much of it is sent.
    private Outgoing _current;
    private byte[]? _currentBody;
    private int _currentSent;

    private readonly record struct Outgoing(FrameHead Head, IMessage? Body, int BodyBytes, IDisposable? Held);

    /// <summary>Bytes of the bodies that wait.</summary>
    public long UnsentBytes => Interlocked.Read(ref _unsentBytes);

    /// <summary>The number of the write that is under way; null if none is. It stays the same while the other side does not read.</summary>
    public long? CurrentWrite => Volatile.Read(ref _isWriting) ? Interlocked.Read(ref _writes) : null;

    /// <summary>Queues a frame, which <see cref="Flush"/> sends. Small frames keep the order of these calls.</summary>
    /// <param name="held">Is disposed just before the end of the frame is written, or when that will not happen.</param>
    public void Add(FrameHead head, IMessage? body = null, int bodyBytes = 0, IDisposable? held = null)
    {
        lock (_gate)
        {
            if (!_isEnded)
            {
                Interlocked.Add(ref _unsentBytes, bodyBytes);
                (bodyBytes > FrameFormat.MaxBodyBytes ? _large : _small).Enqueue(new(head, body, bodyBytes, held));
                return;
            }
        }

        held?.Dispose();
    }

    /// <summary>Starts a write, unless one is under way. Does not block.</summary>
    public void Flush()
    {
        lock (_gate)
        {
            if (_isWriting || _small.Count + _large.Count == 0)
            {
                return;
            }

            _isWriting = true;
        }

        _ = WriteAsync();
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

    private async Task WriteAsync()
    {
        // Work that waits for a thread is probably about to add frames, and a write costs more than a call.
        if (ThreadPool.PendingWorkItemCount > 0)
        {
            await default(PoolYield);
        }

        var buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        try
        {
            while (true)
            {
                await stream.WriteAsync(buffer.AsMemory(0, Fill(buffer))).ConfigureAwait(false);
                Interlocked.Increment(ref _writes);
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
            Discard();
            onFailed(e);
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
            if (_small.Count + _large.Count > 0 || _currentBody is not null)
            {
                return false;
            }

            _isWriting = false;
            _drained?.TrySetResult();
            return true;
        }
    }

    /// <summary>Some small frames and one part of a large body, so that neither kind starves.</summary>
    private int Fill(byte[] buffer)
    {
        var length = 0;
        while (length < SmallBytes && TryTake(_small, out var frame))
        {
            length += FrameFormat.WriteHead(buffer.AsSpan(length), frame.Head, frame.BodyBytes);
            frame.Body?.WriteTo(buffer.AsSpan(length, frame.BodyBytes));
            length += frame.BodyBytes;
            Release(frame);
        }

        return _currentBody is not null || TryStartLarge() ? length + WritePart(buffer.AsSpan(length)) : length;
    }

    private bool TryTake(Queue<Outgoing> queue, out Outgoing frame)
    {
        lock (_gate)
        {
            return queue.TryDequeue(out frame);
        }
    }

    private bool TryStartLarge()
    {
        if (!TryTake(_large, out _current))
        {
            return false;
        }

        (_currentBody, _currentSent) = (ArrayPool<byte>.Shared.Rent(_current.BodyBytes), 0);
        _current.Body.WriteTo(_currentBody.AsSpan(0, _current.BodyBytes));
        return true;
    }

    private int WritePart(Span<byte> target)
    {
        var bytes = Math.Min(FrameFormat.MaxBodyBytes, _current.BodyBytes - _currentSent);
        var isLast = _currentSent + bytes == _current.BodyBytes;
        var start = FrameFormat.WriteHead(target, isLast ? _current.Head : new() { Kind = FrameKind.Part, Id = _current.Head.Id }, bytes);
        _currentBody.AsSpan(_currentSent, bytes).CopyTo(target[start..]);
        _currentSent += bytes;
        if (isLast)
        {
            EndLarge();
        }

        return start + bytes;
    }

    private void EndLarge()
    {
        ArrayPool<byte>.Shared.Return(_currentBody!);
        Release(_current);
        (_current, _currentBody) = (default, null);
    }

    private void Release(in Outgoing frame)
    {
        Interlocked.Add(ref _unsentBytes, -frame.BodyBytes);
        frame.Held?.Dispose();
    }

    private void Discard()
    {
        lock (_gate)
        {
            _isEnded = true;
        }

        if (_currentBody is not null)
        {
            EndLarge();
        }

        while (TryTake(_small, out var frame) || TryTake(_large, out frame))
        {
            Release(frame);
        }

        TryStop();
    }
}
