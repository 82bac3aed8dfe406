using System.IO.Compression;
using Grpc.Core;
using Grpc.Net.Compression;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A compression of gRPC whose messages are no larger after decoding than others may be: a few kilobytes can stand for gigabytes.</summary>
internal sealed class BoundedCompression(ICompressionProvider inner) : ICompressionProvider
{
    public string EncodingName => inner.EncodingName;

    public Stream CreateCompressionStream(Stream stream, CompressionLevel? compressionLevel) => inner.CreateCompressionStream(stream, compressionLevel);

    public Stream CreateDecompressionStream(Stream stream) => new Bounded(inner.CreateDecompressionStream(stream));

    /// <summary>Over a message that is in memory: no read waits.</summary>
    private sealed class Bounded(Stream content) : ForwardStream
    {
        private long _length;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(Decode(buffer.Span));

        private int Decode(Span<byte> buffer)
        {
            try
            {
                var count = content.Read(buffer);
                return (_length += count) <= Limits.MaxMessageBytes
                    ? count
                    : throw new RpcException(new(StatusCode.ResourceExhausted, $"The message has more than {Limits.MaxMessageBytes} bytes after decoding. Send large values with Write."));
            }
            catch (InvalidDataException)
            {
                throw new RpcException(new(StatusCode.InvalidArgument, "The message is not compressed as grpc-encoding says."));
            }
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                content.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
