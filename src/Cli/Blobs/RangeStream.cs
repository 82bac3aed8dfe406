namespace Quicksilver.Cli.Blobs;

/// <summary>Reads a blob from any position, a few MiB at a time.</summary>
/// <param name="fetch">Fills the memory with what begins at a position.</param>
internal sealed class RangeStream(long length, Func<long, Memory<byte>, Task> fetch) : Stream
{
    private const int BufferBytes = 4 << 20;

    /// <summary>Of the first request at a position: many files are opened only for their start or end.</summary>
    private const int FirstBytes = 64 << 10;

    private byte[] _buffer = [];
    private long _start;
    private int _count;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => length;

    public override long Position { get; set; }

    public override int Read(Span<byte> buffer)
    {
        if (Position >= length || buffer.Length == 0)
        {
            return 0;
        }

        if (Position < _start || Position >= _start + _count)
        {
            var count = (int)Math.Min(_count > 0 && Position == _start + _count ? BufferBytes : FirstBytes, length - Position);
            (_start, _count) = (Position, 0);
            _buffer = _buffer.Length >= count ? _buffer : new byte[count];

            // The files of backups are read synchronously, and the library has only this.
            fetch(_start, _buffer.AsMemory(0, count)).GetAwaiter().GetResult();
            _count = count;
        }

        var from = _buffer.AsSpan((int)(Position - _start), (int)Math.Min(buffer.Length, _start + _count - Position));
        from.CopyTo(buffer);
        Position += from.Length;
        return from.Length;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override long Seek(long offset, SeekOrigin origin) =>
        Position = offset + (origin == SeekOrigin.Begin ? 0 : origin == SeekOrigin.Current ? Position : length);

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
