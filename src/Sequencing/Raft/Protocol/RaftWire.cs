using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>What precedes the payload of an entry in a request.</summary>
/// <param name="Length">Of the payload, bytes; negative if the sender does not say it.</param>
internal readonly record struct WireEntry(Term Term, int? CommandId, bool IsConfiguration, bool IsSnapshot, long Length)
{
    public const int Bytes = 21;

    private const int HasCommandId = 1;
    private const int Snapshot = 2;
    private const int Configuration = 4;

    public byte Flags => (byte)((CommandId is null ? 0 : HasCommandId) | (IsSnapshot ? Snapshot : 0) | (IsConfiguration ? Configuration : 0));

    public static WireEntry Read(ref ReadOnlySpan<byte> bytes)
    {
        var term = RaftWire.ReadInt64(ref bytes);
        var flags = bytes[0];
        bytes = bytes[1..];
        var id = RaftWire.ReadInt32(ref bytes);
        return new(new(term), (flags & HasCommandId) != 0 ? id : null, (flags & Configuration) != 0, (flags & Snapshot) != 0, RaftWire.ReadInt64(ref bytes));
    }
}

/// <summary>The fields and frames that Raft requests are made of. Numbers are little-endian. A read from a span advances the span.</summary>
internal static class RaftWire
{
    /// <summary>Of a term and one byte.</summary>
    public const int ResultBytes = 9;

    private const int FinalFrame = int.MinValue;

    public static void WriteByte(this IBufferWriter<byte> output, byte value)
    {
        output.GetSpan(1)[0] = value;
        output.Advance(1);
    }

    public static void WriteInt32(this IBufferWriter<byte> output, int value)
    {
        BinaryPrimitives.WriteInt32LittleEndian(output.GetSpan(sizeof(int)), value);
        output.Advance(sizeof(int));
    }

    public static void WriteInt64(this IBufferWriter<byte> output, long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(output.GetSpan(sizeof(long)), value);
        output.Advance(sizeof(long));
    }

    public static void WritePosition(this IBufferWriter<byte> output, RaftFloor entry)
    {
        output.WriteInt64(entry.Index.Value);
        output.WriteInt64(entry.Term.Value);
    }

    public static void WriteStart(this IBufferWriter<byte> output, RaftRequestKind kind, ClusterMemberId sender, long term)
    {
        output.WriteByte((byte)kind);
        sender.Format(output.GetSpan(ClusterMemberId.Size));
        output.Advance(ClusterMemberId.Size);
        output.WriteInt64(term);
    }

    public static void WriteEntry(this IBufferWriter<byte> output, WireEntry header)
    {
        output.WriteInt64(header.Term.Value);
        output.WriteByte(header.Flags);
        output.WriteInt32(header.CommandId ?? 0);
        output.WriteInt64(header.Length);
    }

    /// <summary>Writes a payload as a single frame.</summary>
    public static void WriteFrame(this IBufferWriter<byte> output, ReadOnlySpan<byte> payload)
    {
        output.WriteInt32(payload.Length | FinalFrame);
        output.Write(payload);
    }

    public static void WriteResult(this IBufferWriter<byte> output, long term, byte value)
    {
        output.WriteInt64(term);
        output.WriteByte(value);
    }

    public static Result<byte> ReadResult(ReadOnlySpan<byte> bytes) => new() { Term = ReadInt64(ref bytes), Value = bytes[0] };

    public static int ReadInt32(ref ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32LittleEndian(Take(ref bytes, sizeof(int)));

    public static long ReadInt64(ref ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64LittleEndian(Take(ref bytes, sizeof(long)));

    public static RaftFloor ReadPosition(ref ReadOnlySpan<byte> bytes) => new(new(ReadInt64(ref bytes)), new(ReadInt64(ref bytes)));

    public static ClusterMemberId ReadId(ref ReadOnlySpan<byte> bytes) => new(Take(ref bytes, ClusterMemberId.Size));

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        var taken = bytes[..count];
        bytes = bytes[count..];
        return taken;
    }

    /// <summary>Fills a buffer. Throws <see cref="EndOfStreamException"/> if the connection ends before.</summary>
    public static async ValueTask FillAsync(this PipeReader input, Memory<byte> buffer, CancellationToken cancellation)
    {
        while (!buffer.IsEmpty)
        {
            var read = await input.ReadAsync(cancellation).ConfigureAwait(false);
            var part = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, buffer.Length));
            if (part.IsEmpty && read.IsCompleted)
            {
                throw new EndOfStreamException("The other member closed the connection.");
            }

            part.CopyTo(buffer.Span);
            buffer = buffer[(int)part.Length..];
            input.AdvanceTo(part.End);
        }
    }

    /// <summary>Reads a payload of one or more frames. Throws <see cref="MalformedDataException"/> if it is larger than <paramref name="maxBytes"/>.</summary>
    /// <param name="expectedBytes">What the sender announced; negative for nothing.</param>
    /// <param name="scratch">At least 4 bytes.</param>
    public static async ValueTask<ReadOnlyMemory<byte>> ReadFramesAsync(
        this PipeReader input, long expectedBytes, int maxBytes, Memory<byte> scratch, CancellationToken cancellation)
    {
        var payload = new byte[Math.Clamp(expectedBytes, 0, maxBytes)];
        for (var length = 0; ;)
        {
            await input.FillAsync(scratch[..sizeof(int)], cancellation).ConfigureAwait(false);
            var header = BinaryPrimitives.ReadInt32LittleEndian(scratch.Span);
            var size = header & ~FinalFrame;
            if (size > maxBytes - length)
            {
                throw new MalformedDataException($"A payload of a Raft request is larger than {maxBytes} bytes.");
            }

            if (length + size > payload.Length)
            {
                Array.Resize(ref payload, Math.Clamp(2 * payload.Length, length + size, maxBytes));
            }

            await input.FillAsync(payload.AsMemory(length, size), cancellation).ConfigureAwait(false);
            length += size;
            if ((header & FinalFrame) != 0)
            {
                return payload.AsMemory(0, length);
            }
        }
    }
}
