using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>Cuts a value into parts. One caller at a time asks for the next one; parts are given back in any order.</summary>
internal interface IPartSource
{
    /// <summary>Bytes of the whole value; null where that is known at its end only.</summary>
    long? Length { get; }

    /// <summary>False where the value can be read only once.</summary>
    bool HasHash => false;

    /// <summary>Hash of the whole value, before any part is asked for.</summary>
    ValueTask<ChainHash> HashAsync(CancellationToken cancellation) => throw new NotSupportedException();

    /// <summary>The next bytes, all parts but the last of the same length; empty at the end. They stay as they are until <see cref="Return"/>.</summary>
    ValueTask<ReadOnlyMemory<byte>> NextAsync(CancellationToken cancellation);

    /// <summary>A part is not needed any more.</summary>
    void Return(ReadOnlyMemory<byte> part);
}

/// <summary>Parts of bytes that are there, without a copy.</summary>
internal sealed class MemoryParts(ReadOnlyMemory<byte> value, int partBytes) : IPartSource
{
    private ReadOnlyMemory<byte> _left = value;

    public long? Length { get; } = value.Length;

    public bool HasHash => true;

    public ValueTask<ChainHash> HashAsync(CancellationToken cancellation) => new(ChainHash.DigestOf(_left.Span));

    public ValueTask<ReadOnlyMemory<byte>> NextAsync(CancellationToken cancellation)
    {
        var part = _left[..Math.Min(partBytes, _left.Length)];
        _left = _left[part.Length..];
        return new(part);
    }

    public void Return(ReadOnlyMemory<byte> part)
    {
        // The caller's.
    }
}

/// <summary>Parts of a stream, in buffers that are used again.</summary>
internal sealed class StreamParts(Stream stream, int partBytes) : IPartSource
{
    private readonly Queue<ReadOnlyMemory<byte>> _head = new();

    public long? Length { get; } = LengthOf(stream);

    public bool HasHash => stream.CanSeek;

    public async ValueTask<ChainHash> HashAsync(CancellationToken cancellation)
    {
        var (begin, hash) = (stream.Position, new XxHash128());
        await hash.AppendAsync(stream, cancellation).ConfigureAwait(false);
        stream.Position = begin;
        return LargeValue.HashOf(hash);
    }

    /// <summary>What is left to read of a stream, where that is known.</summary>
    public static long? LengthOf(Stream stream) => stream is ForwardStream forward ? forward.KnownLength : stream.CanSeek ? stream.Length - stream.Position : null;

    /// <summary>
    /// Reads the beginning. Returns all of it where that has no more than so many bytes; else null, and <see cref="NextAsync"/> begins with it.
    /// </summary>
    public async ValueTask<byte[]?> ReadWholeAsync(int maxBytes, CancellationToken cancellation)
    {
        for (var length = 0; ;)
        {
            var part = await ReadAsync(cancellation).ConfigureAwait(false);
            if (!part.IsEmpty)
            {
                _head.Enqueue(part);
                length += part.Length;
            }

            if (length > maxBytes)
            {
                return null;
            }

            if (part.Length < partBytes)
            {
                return Join(length);
            }
        }
    }

    private byte[] Join(int length)
    {
        var whole = new byte[length];
        for (var start = 0; _head.TryDequeue(out var part); start += part.Length)
        {
            part.CopyTo(whole.AsMemory(start));
            Return(part);
        }

        return whole;
    }

    public ValueTask<ReadOnlyMemory<byte>> NextAsync(CancellationToken cancellation) => _head.TryDequeue(out var part) ? new(part) : ReadAsync(cancellation);

    private async ValueTask<ReadOnlyMemory<byte>> ReadAsync(CancellationToken cancellation)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(partBytes);
        var length = await stream.ReadAtLeastAsync(buffer.AsMemory(0, partBytes), partBytes, throwOnEndOfStream: false, cancellation).ConfigureAwait(false);
        if (length > 0)
        {
            return buffer.AsMemory(0, length);
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return default;
    }

    public void Return(ReadOnlyMemory<byte> part)
    {
        if (MemoryMarshal.TryGetArray(part, out var buffer) && buffer.Array is { } array)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}
