using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Adds up a transaction, and tells which kind of transaction it fits.</summary>
internal struct TransactionSize
{
    /// <summary>The most that a command has beside its conditions and mutations, with the head of a part.</summary>
    private const int HeadBytes = 64;

    private long _largeBytes;

    public int Mutations { get; private set; }

    public int Conditions { get; private set; }

    /// <summary>The sum of <see cref="Mutation.ContentBytes"/>.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size in a command, where a large value is only a reference.</summary>
    public long EncodedBytes { get; private set; }

    public readonly bool FitsOrdinary => Mutations <= Limits.MaxMutations && Conditions <= Limits.MaxConditions
        && EncodedBytes <= Limits.MaxTransactionBytes - HeadBytes && _largeBytes <= Limits.MaxLargeValueBytes;

    /// <summary>True if it fits one revision. The limit on the encoded size binds only long keys that have conditions.</summary>
    public readonly bool FitsBulk => FitsOrdinary
        || (Mutations <= Limits.MaxBulkMutations && Bytes <= Limits.MaxBulkBytes
            && EncodedBytes <= Limits.MaxUploadBytes - (Limits.MaxBulkParts * HeadBytes));

    public void Add(in Mutation mutation)
    {
        Mutations++;
        Bytes += mutation.ContentBytes;
        _largeBytes += mutation.Value.Length > Limits.MaxValueBytes ? mutation.Value.Length : mutation.LargeBytes;
        EncodedBytes += MutationFormat.SizeOf(mutation);
    }

    public void Add(in Condition condition)
    {
        Conditions++;
        EncodedBytes += 1 + ByteWriter.SizeOfBytes(condition.Key.Span.Length) + ByteWriter.SizeOfVarint(condition.Revision.Value);
    }
}
