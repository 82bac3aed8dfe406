namespace Quicksilver.Cli.Blobs;

/// <summary>
/// Collects what is written and sends it in parts, as blob storage takes it: a flush sends all whole parts, and <see cref="CompleteAsync"/> the rest.
/// Between flushes everything is in memory.
/// </summary>
/// <param name="maxParts">As many as the storage takes for one blob.</param>
/// <param name="send">Gets the number of a part, from 0, and its content, which is valid until it returns.</param>
/// <param name="fixedBytes">Size of every part but the last one; null for parts that grow.</param>
internal sealed class PartStream(int maxParts, Func<int, ArraySegment<byte>, Task> send, int? fixedBytes = null) : Stream
{
    private const int LeastBytes = 16 << 20;

    /// <summary>After as many parts they grow by <see cref="LeastBytes"/>: so 10,000 are enough for 800 GiB.</summary>
    private const int PartsOfOneSize = 1_000;

    private readonly MemoryStream _waiting = new();
    private int _parts;
    private long _sentBytes;

    /// <summary>How many parts were sent, also by an earlier process.</summary>
    public int Parts { get => _parts; init => _parts = value; }

    public long SentBytes { get => _sentBytes; init => _sentBytes = value; }

    /// <summary>What was written and not sent. Valid until the next write or flush.</summary>
    public ReadOnlyMemory<byte> Rest { get => _waiting.GetBuffer().AsMemory(0, (int)_waiting.Length); init => _waiting.Write(value.Span); }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => _sentBytes + _waiting.Length;

    public override long Position
    {
        get => Length;
        set => throw new NotSupportedException();
    }

    public override void Write(byte[] buffer, int offset, int count) => _waiting.Write(buffer, offset, count);

    public override void Write(ReadOnlySpan<byte> buffer) => _waiting.Write(buffer);

    public override void Flush()
    {
        // Only the asynchronous one may take as long as a network.
    }

    private int PartBytes => fixedBytes ?? (1 + (_parts / PartsOfOneSize)) * LeastBytes;

    public override async Task FlushAsync(CancellationToken cancellationToken)
    {
        while (_waiting.Length >= PartBytes)
        {
            await SendAsync(PartBytes);
        }
    }

    public async Task CompleteAsync()
    {
        while (_waiting.Length > 0)
        {
            await SendAsync((int)Math.Min(PartBytes, _waiting.Length));
        }
    }

    private async Task SendAsync(int count)
    {
        if (_parts == maxParts)
        {
            throw new IOException($"The storage takes no file of more than {_sentBytes >> 30} GiB. Back up to a directory.");
        }

        var buffer = _waiting.GetBuffer();
        await send(_parts++, new(buffer, 0, count));
        _sentBytes += count;
        var rest = (int)_waiting.Length - count;
        buffer.AsSpan(count, rest).CopyTo(buffer);
        _waiting.SetLength(rest);
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
