using System.IO.Hashing;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A value that the cluster keeps in parts: what the row of its key says of it, and the way to the parts.</summary>
/// <param name="key">The key that it is, or was, the value of.</param>
/// <param name="seenAt">A position at which it was there.</param>
/// <param name="revision">The revision that set the key to it.</param>
internal sealed class LargeValue(KeyspaceClient keyspace, Key key, ValueReference reference, Revision revision, LogPosition seenAt)
{
    /// <summary>Parts of one value that are read at the same time.</summary>
    private const int ReadsAtOnce = 4;

    private readonly PastParts _past = new(keyspace.Past, key, reference, revision);

    public ValueReference Reference => reference;

    public int Length => (int)reference.LengthBytes;

    public int PartBytes => reference.PartBytes;

    /// <summary>The part that has a byte.</summary>
    public int PartOf(long position) => (int)(position / reference.PartBytes);

    /// <summary>Reads all of it into one array. Memory is taken when the first part has come. Throws <see cref="QuicksilverException"/>.</summary>
    public async ValueTask<byte[]> ReadAllAsync(CancellationToken cancellation)
    {
        var first = await ReadPartAsync(0, cancellation).ConfigureAwait(false);
        var value = GC.AllocateUninitializedArray<byte>(Length);
        first.CopyTo(value);
        var options = new ParallelOptions { MaxDegreeOfParallelism = ReadsAtOnce, CancellationToken = cancellation };
        await Parallel.ForAsync(
            1, reference.PartCount, options,
            async (part, stop) => (await ReadPartAsync(part, stop).ConfigureAwait(false)).CopyTo(value.AsMemory(part * reference.PartBytes))).ConfigureAwait(false);
        Check(ChainHash.DigestOf(value));
        return value;
    }

    /// <summary>Reads one part, which has the length that it must have. Throws <see cref="QuicksilverException"/>.</summary>
    public ValueTask<ReadOnlyMemory<byte>> ReadPartAsync(int part, CancellationToken cancellation) =>
        keyspace.ReadPartAsync(key, reference, part, _past, seenAt, cancellation);

    /// <summary>Throws <see cref="QuicksilverException"/> (Damaged) where the parts that were read do not make the value that was written.</summary>
    public void Check(ChainHash hash)
    {
        if (hash != reference.Hash)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Damaged, $"The large value of '{key}' is not what was written at revision {revision}: its parts are damaged. Write it again, and tell the operator of the cluster.");
        }
    }

    /// <summary>Hash of all that was appended.</summary>
    public static ChainHash HashOf(XxHash128 hash)
    {
        Span<byte> bytes = stackalloc byte[ChainHash.SizeBytes];
        hash.GetCurrentHash(bytes);
        return ChainHash.Read(bytes);
    }
}
