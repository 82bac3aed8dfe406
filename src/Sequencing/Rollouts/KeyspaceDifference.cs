using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The mutations that make one keyspace of a View equal to another, in key order. Times to live are not copied.</summary>
internal sealed class KeyspaceDifference(View view, KeyspaceId source, KeyspaceId target)
{
    /// <summary>Of the mutations of one transaction. The rest is for its header and its condition.</summary>
    public const int MaxBytes = Limits.MaxTransactionBytes - 1_024;

    /// <summary>More than the format adds to a mutation.</summary>
    private const int OverheadBytes = 16;

    /// <summary>The first key that has not been returned.</summary>
    private byte[] _from = [];

    public bool IsAtEnd { get; private set; }

    /// <summary>The next mutations: at least one if there is any, and as many as fit a transaction and these limits.</summary>
    public List<Mutation> Read(int maxCount = Limits.MaxMutations, int maxBytes = MaxBytes)
    {
        var (mutations, bytes, largeBytes) = (new List<Mutation>(), 0L, 0L);
        using var wanted = new RowCursor(view, source, default, default, default, fillsCache: false);
        using var present = new RowCursor(view, target, default, default, default, fillsCache: false);
        var (hasWanted, hasPresent) = (Visible(wanted, wanted.Seek(_from)), Visible(present, present.Seek(_from)));
        while (hasWanted || hasPresent)
        {
            var order = !hasPresent ? -1 : !hasWanted ? 1 : wanted.Key.SequenceCompareTo(present.Key);
            if (order != 0 || !AreEqual(wanted.Row, present.Row))
            {
                var mutation = order > 0 ? Mutation.Delete(Key.From(present.Key)) : PutOf(Key.From(wanted.Key), wanted.Row);
                (bytes, largeBytes) = (bytes + SizeOf(mutation), largeBytes + mutation.LargeBytes);
                if (mutations.Count > 0 && (mutations.Count == maxCount || bytes > maxBytes || largeBytes > Limits.MaxLargeValueBytes))
                {
                    _from = mutation.Key.Span.ToArray();
                    return mutations;
                }

                mutations.Add(mutation);
            }

            hasWanted = order <= 0 ? Visible(wanted, wanted.Next()) : hasWanted;
            hasPresent = order >= 0 ? Visible(present, present.Next()) : hasPresent;
        }

        IsAtEnd = true;
        return mutations;
    }

    /// <summary>The mutation that gives a key the content that it has in the source.</summary>
    public Mutation Read(Key key)
    {
        using var row = view.Get(source, key.Span);
        return row.Found ? PutOf(key, row.Row) : Mutation.Delete(key);
    }

    /// <summary>The head and the parts of a large value that the target lacks, in the order in which they must be committed.</summary>
    public IEnumerable<Mutation> PartsFor(Mutation put)
    {
        var value = ValueReference.Read(put.Value.Span);
        if (!TargetHas(ValueKeys.HeadOf(value.Id)))
        {
            yield return Mutation.PutHead(value.Id, put.Key, value.LengthBytes);
        }

        foreach (var part in Enumerable.Range(0, value.PartCount).Where(part => !TargetHas(ValueKeys.PartOf(value.Id, part))))
        {
            yield return Mutation.PutPart(value.Id, part, put.Key, ReadPart(ValueKeys.PartOf(value.Id, part)));
        }
    }

    public static int SizeOf(in Mutation mutation) => mutation.Key.Span.Length + mutation.Metadata.Length + mutation.Value.Length + OverheadBytes;

    private bool TargetHas(Key key)
    {
        using var row = view.GetOnce(target, key.Span);
        return row.Found;
    }

    private byte[] ReadPart(Key key)
    {
        using var row = view.GetOnce(source, key.Span);
        return row.Found ? row.Row.Value.ToArray() : throw new StorageException(StorageFault.Corrupt, "A part of a large value is missing.");
    }

    /// <summary>Moves past the rows of large values; false at the end.</summary>
    private static bool Visible(in RowCursor cursor, bool isAtRow) => isAtRow && (!ValueKeys.Include(cursor.Key) || cursor.LeaveParts());

    private static Mutation PutOf(Key key, in DataRow row) => row.IsReference
        ? Mutation.PutReference(key, ValueReference.Read(row.Value), row.Metadata.ToArray())
        : Mutation.Put(key, row.Value.ToArray(), row.Metadata.ToArray());

    private static bool AreEqual(in DataRow one, in DataRow other) =>
        one.IsReference == other.IsReference && one.Metadata.SequenceEqual(other.Metadata) && (one.IsReference
            ? ValueReference.Read(one.Value).HasContentOf(ValueReference.Read(other.Value))
            : one.Value.SequenceEqual(other.Value));
}
