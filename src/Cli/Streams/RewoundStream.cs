using Quicksilver.Core;

namespace Quicksilver.Cli.Streams;

/// <summary>Gives the bytes that were read from a stream already, and then the rest of it. It does not own the stream.</summary>
internal sealed class RewoundStream(ReadOnlyMemory<byte> head, Stream rest) : ForwardStream
{
    public static Stream Of(Stream input, ReadOnlyMemory<byte> read)
    {
        if (!input.CanSeek)
        {
            return new RewoundStream(read, input);
        }

        input.Position -= read.Length;
        return input;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (head.IsEmpty)
        {
            return rest.ReadAsync(buffer, cancellationToken);
        }

        var count = Math.Min(head.Length, buffer.Length);
        head[..count].CopyTo(buffer);
        head = head[count..];
        return new(count);
    }
}
