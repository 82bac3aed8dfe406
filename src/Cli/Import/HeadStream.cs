using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>A stream whose first bytes were looked at and are read again.</summary>
internal sealed class HeadStream(Stream rest) : ForwardStream
{
    private byte[] _head = new byte[4096];
    private int _start;
    private int _end;
    private bool _isOver;

    /// <summary>What was looked at and not read yet.</summary>
    public ReadOnlySpan<byte> Head => _head.AsSpan(_start, _end - _start);

    /// <summary>Whether there is nothing behind <see cref="Head"/>.</summary>
    public bool IsWhole => _isOver;

    /// <summary>True for a pipe without a checksum. If its writer fails, it ends as a whole one does.</summary>
    public bool MayBeCut { get; set; }

    /// <summary>Waits for one more piece of the stream; false where it is over.</summary>
    public async ValueTask<bool> LookAsync(CancellationToken cancellation)
    {
        if (_end == _head.Length)
        {
            Array.Resize(ref _head, _head.Length * 2);
        }

        var read = await rest.ReadAsync(_head.AsMemory(_end), cancellation);
        _end += read;
        _isOver = read == 0;
        return !_isOver;
    }

    /// <summary>Leaves bytes of the head out.</summary>
    public void Skip(int count) => _start += count;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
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
