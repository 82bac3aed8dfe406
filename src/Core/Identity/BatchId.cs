using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using System.Security.Cryptography;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Names the batches of one change. It is part of their operation IDs, which every record has, so it needs no feature level. Such an
/// operation ID has the 40 bits of this ID, a checksum that tells it from a random one, and a counter.
/// </summary>
internal readonly record struct BatchId(ulong Value)
{
    private const int CounterBits = 24;

    private static uint s_counter = (uint)RandomNumberGenerator.GetInt32(int.MaxValue);

    private uint Checksum
    {
        get
        {
            Span<byte> bytes = stackalloc byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64BigEndian(bytes, Value);
            return XxHash32.HashToUInt32(bytes);
        }
    }

    public static BatchId New() => new(ValueId.New().Low >> CounterBits);

    /// <summary>Null if the write is not one of several batches.</summary>
    public static BatchId? Of(OperationId id) =>
        new BatchId(id.RandomLow >> CounterBits) is var batch && id.HasLogTime && id.RandomHigh >> 32 == batch.Checksum ? batch : null;

    /// <summary>The operation ID of one more batch.</summary>
    public OperationId Next(LogTime issuedAt)
    {
        var counter = Interlocked.Increment(ref s_counter) % (1u << CounterBits);
        return new OperationId(issuedAt, (ulong)Checksum << 32, (Value << CounterBits) | counter).MarkedAsLogTime();
    }

    /// <summary>Ten lower-case hexadecimal digits.</summary>
    public override string ToString() => Value.ToString("x10", CultureInfo.InvariantCulture);
}
