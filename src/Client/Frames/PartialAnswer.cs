using System.Buffers;
using Quicksilver.Model;

namespace Quicksilver.Client.Protocol;

/// <summary>The parts of a large response that have come so far.</summary>
internal sealed class PartialAnswer(ulong call) : IDisposable
{
    private byte[] _bytes = ArrayPool<byte>.Shared.Rent(8 * FrameFormat.MaxBodyBytes);
    private int _length;

    public ulong Id => call;

    /// <summary>Valid until the next part, or until this is disposed.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes.AsMemory(0, _length);

    /// <summary>Throws <see cref="MalformedDataException"/> for a part of another call, or if the response gets too large.</summary>
    public void Append(ulong id, in ReadOnlySequence<byte> part)
    {
        var length = _length + (int)part.Length;
        if (id != call)
        {
            throw new MalformedDataException("The node sent parts of two responses at a time.");
        }

        if (length > Limits.MaxMessageBytes)
        {
            throw new MalformedDataException($"The node sent a response of more than {Limits.MaxMessageBytes} bytes.");
        }

        if (length > _bytes.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(2 * _bytes.Length);
            Bytes.CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_bytes);
            _bytes = larger;
        }

        part.CopyTo(_bytes.AsSpan(_length));
        _length = length;
    }

    public void Dispose() => ArrayPool<byte>.Shared.Return(_bytes);
}
