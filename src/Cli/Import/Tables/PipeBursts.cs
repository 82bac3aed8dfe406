using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Ends whenever a pipe pauses, after its last whole line. The parser scans only full blocks until its input ends, so it would keep
/// the newest rows of an open pipe to itself. A new parser reads on after <see cref="Resume"/>.
/// </summary>
internal sealed class PipeBursts(HeadStream pipe) : ForwardStream
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(10);

    private ReadOnlyMemory<byte> _again;
    private bool _hasNewLines;

    public bool IsPaused { get; private set; }

    /// <param name="again">Is read before the rest of the pipe.</param>
    public void Resume(byte[] again) => (_again, IsPaused, _hasNewLines) = (again, false, false);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_again.IsEmpty)
        {
            var count = Math.Min(buffer.Length, _again.Length);
            _again[..count].CopyTo(buffer);
            _again = _again[count..];
            return count;
        }

        if (IsPaused || (_hasNewLines && !await pipe.LookWhileAsync(LacksLine, s_pause, cancellationToken)))
        {
            IsPaused = true;
            return 0;
        }

        while (!pipe.IsWhole && LacksLine())
        {
            await pipe.LookAsync(cancellationToken);
        }

        var lines = pipe.Head.LastIndexOf((byte)'\n') + 1;
        var read = await pipe.ReadAsync(lines > 0 ? buffer[..Math.Min(lines, buffer.Length)] : buffer, cancellationToken);
        _hasNewLines = buffer.Span[..read].EndsWith((byte)'\n');
        return read;
    }

    private bool LacksLine() => pipe.Head.Length < HeadStream.PieceBytes && !pipe.Head.Contains((byte)'\n');
}
