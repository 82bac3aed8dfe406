using System.IO.Hashing;

namespace Quicksilver.Core;

/// <summary>
/// A range of a large value, read part by part. Asks for the next parts while the reader is busy with one: more of them the longer it has to wait, so that
/// what is kept for a slow reader is little. Not thread-safe, as any stream.
/// </summary>
/// <param name="start">First byte.</param>
/// <param name="end">Behind the last byte.</param>
internal sealed class ValueStream(LargeValue value, long start, long end) : ForwardStream
{
    /// <summary>Most parts that are asked for before they are wanted.</summary>
    private const int MaxAhead = 4;

    private readonly Queue<Task<ReadOnlyMemory<byte>>> _ahead = new();
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Of the bytes so far; null where they are not all, so that there is nothing to compare it with.</summary>
    private readonly XxHash128? _hash = start == 0 && end == value.Length ? new() : null;

    private int _wanted = 1;
    private readonly long _start = start;
    private int _next = value.PartOf(start);
    private long _position = start;
    private ReadOnlyMemory<byte> _part;

    public override long? KnownLength => Length;

    public override long Length => end - _start;

    public override long Position
    {
        get => _position - _start;
        set => throw new NotSupportedException();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (buffer.IsEmpty || !await HasPartAsync(cancellationToken).ConfigureAwait(false))
        {
            return 0;
        }

        var count = Math.Min(buffer.Length, _part.Length);
        _part[..count].CopyTo(buffer);
        Advance(count);
        return count;
    }

    /// <summary>Writes each part as it came.</summary>
    public override async Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(destination);
        while (await HasPartAsync(cancellationToken).ConfigureAwait(false))
        {
            await destination.WriteAsync(_part, cancellationToken).ConfigureAwait(false);
            Advance(_part.Length);
        }
    }

    private void Advance(int count)
    {
        _part = _part[count..];
        _position += count;
    }

    /// <summary>Waits for the next bytes; false at the end. Throws again what it threw.</summary>
    private async ValueTask<bool> HasPartAsync(CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_closed.IsCancellationRequested, this);
        if (!_part.IsEmpty)
        {
            return true;
        }

        if (_position == end)
        {
            return false;
        }

        Ask();
        var next = _ahead.Peek();
        if (!next.IsCompleted)
        {
            _wanted = Math.Min(_wanted + 1, MaxAhead);
        }

        // Whoever stops waiting may read on: what was asked for is not lost.
        var part = await next.WaitAsync(cancellation).ConfigureAwait(false);
        if (_hash is not null)
        {
            _hash.Append(part.Span);
            if (_position + part.Length == end)
            {
                value.Check(LargeValue.HashOf(_hash));
            }
        }

        _ = _ahead.Dequeue();
        Ask();
        var skipped = (int)(_position % value.PartBytes);
        _part = part[skipped..(int)Math.Min(part.Length, skipped + end - _position)];
        return true;
    }

    private void Ask()
    {
        while (_ahead.Count < _wanted && _next <= value.PartOf(end - 1))
        {
            _ahead.Enqueue(value.ReadPartAsync(_next++, _closed.Token).AsTask());
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && !_closed.IsCancellationRequested)
        {
            _closed.Cancel();
            foreach (var asked in _ahead)
            {
                // Nobody looks at it any more.
                _ = asked.ContinueWith(static gone => _ = gone.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
            }

            _closed.Dispose();
        }

        base.Dispose(disposing);
    }
}
