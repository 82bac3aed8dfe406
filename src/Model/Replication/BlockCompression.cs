using System.Buffers;
using System.IO.Compression;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Version 2 of a snapshot block: a block of version 1, compressed (docs/internals/snapshot-format.md). It uses Brotli, which is part
/// of .NET, so that the client package needs no further library for backups.
/// </summary>
internal static class BlockCompression
{
    /// <summary>Of a block before compression: 2 MiB of rows, or one largest record.</summary>
    public const int MaxBytes = 8 << 20;

    private const byte Version = 2;
    private const int MinBytes = 4 << 10;

    /// <summary>A block must become smaller by a tenth, or it is sent as it is.</summary>
    private const double MinGain = 0.9;

    private const int Quality = 1;
    private const int WindowBits = 18;

    public static ReadOnlyMemory<byte> Compress(ReadOnlyMemory<byte> block)
    {
        if (block.Length is < MinBytes or > MaxBytes)
        {
            return block;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(BrotliEncoder.GetMaxCompressedLength(block.Length));
        try
        {
            if (!BrotliEncoder.TryCompress(block.Span, buffer, out var length, Quality, WindowBits) || length > block.Length * MinGain)
            {
                return block;
            }

            var compressed = new ByteWriter(length + 32);
            compressed.WriteByte(Version);
            compressed.WriteVarint(block.Length);
            compressed.WriteRaw(buffer.AsSpan(0, length));
            ChainHash.DigestOf(compressed.WrittenSpan).Write(compressed.Reserve(ChainHash.SizeBytes));
            return compressed.WrittenMemory;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    public static bool IsCompressed(ReadOnlySpan<byte> block) => block is [Version, ..];

    /// <summary>Throws <see cref="MalformedDataException"/>, before it takes more memory than <see cref="MaxBytes"/>.</summary>
    public static byte[] Decompress(ReadOnlySpan<byte> compressed)
    {
        var reader = new ByteReader(SnapshotBlockReader.Checked(compressed));
        reader.ReadByte();
        var block = GC.AllocateUninitializedArray<byte>(reader.ReadCount(MaxBytes, "the length of a compressed snapshot block"));
        using var decoder = new BrotliDecoder();
        var bytes = reader.Take(reader.Remaining);
        var status = decoder.Decompress(bytes, block, out var read, out var written);
        return (status, read, written) == (OperationStatus.Done, bytes.Length, block.Length)
            ? block
            : throw new MalformedDataException($"A compressed snapshot block does not have the {block.Length} bytes that it declares.");
    }
}
