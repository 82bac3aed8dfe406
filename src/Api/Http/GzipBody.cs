using System.IO.Compression;
using System.IO.Hashing;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>
/// The content of a body in gzip. <see cref="GZipStream"/> ends without an error where its input is cut off, so the checksum and the length at the end of
/// the input are compared here. A read throws <see cref="BadRequestException"/>.
/// </summary>
internal sealed class GzipBody : ForwardStream
{
    /// <summary>Header, an empty block and trailer.</summary>
    private const int MinBytes = 20;

    private readonly Input _input;
    private readonly GZipStream _content;
    private readonly Crc32 _checksum = new();
    private readonly int _max;
    private long _length;

    /// <param name="body">Is not disposed.</param>
    /// <param name="max">Bytes of the content.</param>
    public GzipBody(Stream body, int max)
    {
        _input = new(body);
        _content = new(_input, CompressionMode.Decompress);
        _max = max;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count;
        try
        {
            count = await _content.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidDataException)
        {
            throw NotGzip();
        }

        _checksum.Append(buffer.Span[..count]);
        if ((_length += count) > _max)
        {
            throw RequestBody.TooLarge($"more than {_max} bytes after decoding gzip", _max);
        }

        if (count > 0 || buffer.IsEmpty)
        {
            return count;
        }

        var hasMore = await _input.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) > 0;
        var isWhole = _input.Count == 0 || (_input.Count >= MinBytes && _input.Last == (((ulong)_length << 32) | _checksum.GetCurrentHashAsUInt32()));
        return isWhole && !hasMore ? 0 : throw NotGzip();
    }

    private static BadRequestException NotGzip() => new("Content-Encoding says gzip, but the body is not one whole gzip stream: it is cut off, damaged or something else.");

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _content.Dispose();
            _input.Dispose();
        }

        base.Dispose(disposing);
    }

    private sealed class Input(Stream body) : ForwardStream
    {
        public long Count { get; private set; }

        /// <summary>The last eight bytes, little-endian.</summary>
        public ulong Last { get; private set; }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await body.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            Count += count;
            foreach (var next in buffer.Span[Math.Max(0, count - sizeof(ulong))..count])
            {
                Last = (Last >> 8) | ((ulong)next << 56);
            }

            return count;
        }
    }
}
