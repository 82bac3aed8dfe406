using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Cli.Streams;

/// <summary>Standard output at a terminal, which gets no control characters but line ends and tabs. It does not own the stream.</summary>
internal sealed class TerminalOutput(Stream terminal) : Stream
{
    /// <summary>A write can end within a character.</summary>
    private readonly Decoder _decoder = Encoding.UTF8.GetDecoder();

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override void Write(byte[] buffer, int offset, int count)
    {
        var text = new char[Encoding.UTF8.GetMaxCharCount(count + 3)];
        var length = _decoder.GetChars(buffer, offset, count, text, 0);
        terminal.Write(Encoding.UTF8.GetBytes(Terminal.Lines(new(text, 0, length))));
    }

    public override void Flush() => terminal.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
