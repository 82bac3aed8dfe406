using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>A stream whose first bytes were looked at and are read again.</summary>
/// <param name="isPipe">True if the writer of the stream may pause for any time.</param>
internal sealed class HeadStream(Stream rest, bool isPipe = false) : ForwardStream
{
    /// <summary>The most that a parser gets at once. The limits of a row are checked after each piece.</summary>
    public const int PieceBytes = 64 * 1024;

    private byte[] _head = new byte[4096];
    private int _start;
    private int _end;
    private bool _isOver;

    /// <summary>The read that fills the buffer behind the head. It goes on after a look has run out of time.</summary>
    private Task<int>? _reading;

    public bool IsPipe => isPipe;

    /// <summary>What was looked at and not read yet.</summary>
    public ReadOnlySpan<byte> Head => _head.AsSpan(_start, _end - _start);

    /// <summary>Whether there is nothing behind <see cref="Head"/>.</summary>
    public bool IsWhole => _isOver;

    /// <summary>True for a pipe without a checksum. If its writer fails, it ends as a whole one does.</summary>
    public bool MayBeCut { get; set; }

    /// <summary>Waits for one more piece of the stream; false where it is over.</summary>
    public async ValueTask<bool> LookAsync(CancellationToken cancellation)
    {
        var read = await StartReading(cancellation);
        (_reading, _end, _isOver) = (null, _end + read, read == 0);
        return !_isOver;
    }

    /// <summary>Looks on while the head is too short, up to the end. Returns false if a pipe has not got that far in time.</summary>
    public async ValueTask<bool> LookWhileAsync(Func<bool> isShort, TimeSpan limit, CancellationToken cancellation)
    {
        var time = TimeProvider.System;
        for (var began = time.GetTimestamp(); !_isOver && isShort(); await LookAsync(cancellation))
        {
            if (isPipe && StartReading(cancellation) is Task { IsCompleted: false } reading)
            {
                var left = TimeSpan.FromTicks(Math.Max(0, (limit - time.GetElapsedTime(began)).Ticks));
                await reading.WaitAsync(left, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancellation.ThrowIfCancellationRequested();
                if (!reading.IsCompleted)
                {
                    return false;
                }
            }
        }

        return true;
    }

    private Task<int> StartReading(CancellationToken cancellation)
    {
        if (_reading is null && _end == _head.Length)
        {
            var target = _head.Length < PieceBytes || Head.Length > _head.Length / 2 ? new byte[2 * _head.Length] : _head;
            Head.CopyTo(target);
            (_head, _start, _end) = (target, 0, _end - _start);
        }

        return _reading ??= rest.ReadAsync(_head.AsMemory(_end), cancellation).AsTask();
    }

    /// <summary>Leaves bytes of the head out.</summary>
    public void Skip(int count) => _start += count;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_start == _end && _reading is not null)
        {
            await LookAsync(cancellationToken);
        }

        if (_start == _end)
        {
            return _isOver ? 0 : await rest.ReadAsync(buffer, cancellationToken);
        }

        var count = Math.Min(buffer.Length, _end - _start);
        _head.AsMemory(_start, count).CopyTo(buffer);
        _start += count;
        return count;
    }
}
