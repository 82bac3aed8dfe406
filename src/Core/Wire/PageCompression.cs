using System.Buffers;
using System.IO.Compression;

namespace Quicksilver.Core;

/// <summary>Compresses a page of rows, for a load and for a cache file. It uses Brotli, which .NET 8 has too.</summary>
internal static class PageCompression
{
    private const int Quality = 1;
    private const int WindowBits = 20;

    public static byte[] Compress(ReadOnlySpan<byte> raw)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(BrotliEncoder.GetMaxCompressedLength(raw.Length));
        var isDone = BrotliEncoder.TryCompress(raw, buffer, out var length, Quality, WindowBits);
        var compressed = isDone ? buffer[..length] : throw new InvalidOperationException("Brotli has exceeded its own bound.");
        ArrayPool<byte>.Shared.Return(buffer);
        return compressed;
    }

    /// <param name="raw">Has exactly the length of the page.</param>
    public static void Decompress(ReadOnlySpan<byte> compressed, Span<byte> raw)
    {
        if (!BrotliDecoder.TryDecompress(compressed, raw, out var length) || length != raw.Length)
        {
            throw new MalformedDataException("A compressed page of rows is corrupted.");
        }
    }
}
