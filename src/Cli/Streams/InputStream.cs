using Quicksilver.Core;

namespace Quicksilver.Cli.Streams;

/// <summary>
/// A pipe, a terminal or a socket to read from. Neither to open one nor to read it can be cancelled, so both happen on another thread, and who gives
/// up waits no longer. What arrives later is kept for the next read.
/// </summary>
internal sealed class InputStream : ForwardStream
{
    private readonly Stream _inner;
    private readonly byte[] _buffer = new byte[64 * 1024];
    private Task<int>? _reading;
    private int _start;
    private int _end;

    private InputStream(Stream inner) => _inner = inner;

    /// <summary>Opens a file as it is, and anything else so that waiting for it can be cancelled. A pipe is open once somebody writes into it.</summary>
    public static async Task<Stream> OpenAsync(string path, CancellationToken cancellation)
    {
        if (Directory.Exists(path))
        {
            throw new IOException($"'{path}' is a directory. Name a file in it.");
        }

        FileStream Open() => new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 1);
        var stream = await Task.Run(() => ServiceUser.Use(path, Open), CancellationToken.None).WaitAsync(cancellation);
        return stream.CanSeek ? stream : new InputStream(stream);
    }

    public static Stream Wrap(Stream input) => new InputStream(input);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_start == _end)
        {
            // Not with the buffer of the caller: a read that was given up goes on.
            _reading ??= Task.Factory.StartNew(
                () => _inner.Read(_buffer), CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach, TaskScheduler.Default);
            _end = await _reading.WaitAsync(cancellationToken);
            (_start, _reading) = (0, null);
        }

        var count = Math.Min(buffer.Length, _end - _start);
        _buffer.AsMemory(_start, count).CopyTo(buffer);
        _start += count;
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        // A read that still waits would hold the disposal of the stream; the process ends it.
        if (disposing && _reading is null)
        {
            _inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
