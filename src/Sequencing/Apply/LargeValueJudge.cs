using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges what transactions do with large values, by the state that they find. Invariant: while the head of a value is there, nothing that was uploaded of
/// it is missing, because a head comes before all parts and goes with them. So a row never refers to parts that are gone. What is read of parts is bounded for
/// the whole Raft entry, by counts that are the same on every member.
/// </summary>
internal sealed class LargeValueJudge(ApplyBatch batch)
{
    private long _left;

    /// <summary>A new entry begins.</summary>
    public void Begin() => _left = Limits.MaxPartWorkBytes;

    /// <summary>Null where the transaction may do what it asks for; else its outcome. One without large values is looked at no further.</summary>
    public CommitOutcome? Judge(in CommandView command)
    {
        if ((command.Options & CommandOptions.LargeValues) == 0)
        {
            return null;
        }

        // Of the transactions before it. What one has begun it ends: it could never be done otherwise.
        var isSpent = _left <= 0;

        // Whose upload begins in this transaction: it is not in the state yet.
        var known = 0;
        ValueId? begun = null;
        Key owner = default;
        var reader = new ByteReader(command.MutationBytes);
        var count = reader.ReadCount(Limits.MaxMutations, "the number of mutations");
        for (var left = count; left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Kind == MutationKind.PutReference)
            {
                if (JudgeReference(command.Keyspace, mutation, isSpent) is { } refused)
                {
                    return refused;
                }

                continue;
            }

            if (mutation.Kind != MutationKind.Put || !ValueKeys.Include(mutation.Key) || InventoryRows.Include(mutation.Key))
            {
                continue;
            }

            if (ValueKeys.TryReadHead(mutation.Key, out var head))
            {
                begun = head;
                owner = Key.From(mutation.Value);
            }
            else if (!ValueKeys.TryReadPart(mutation.Key, out var value, out _)
                || !(value == begun ? owner.Span.SequenceEqual(mutation.Metadata) : batch.HasValue(command.Keyspace, ValueKeys.HeadOf(value).Span, mutation.Metadata)))
            {
                return CommitOutcome.UploadAgain;
            }

            if (isSpent)
            {
                return CommitOutcome.Overloaded(EntryApplier.RetryAfter);
            }

            // Never changed: whoever may read a value knows its id, and need not have the right to write it.
            if (Look(command.Keyspace, mutation.Key) >= 0)
            {
                if (!batch.HasRow(command.Keyspace, mutation))
                {
                    return CommitOutcome.UploadAgain;
                }

                known++;
            }
        }

        return known == 0 ? null : known == count ? CommitOutcome.Unchanged(batch.Revision) : CommitOutcome.UploadAgain;
    }

    /// <summary>
    /// Null where the upload was for this key, is not given up, and has a first and a last part that fit. What is between came before the last one.
    /// A value that the key had before was judged then, and no part of it has gone since: that takes no look at them.
    /// </summary>
    private CommitOutcome? JudgeReference(KeyspaceId keyspace, in MutationView put, bool isSpent)
    {
        var value = ValueReference.Read(put.Value);
        return !batch.HasValue(keyspace, ValueKeys.HeadOf(value.Id).Span, put.Key) ? CommitOutcome.UploadAgain
            : batch.HadReference(keyspace, put) ? null
            : isSpent ? CommitOutcome.Overloaded(EntryApplier.RetryAfter)
            : Look(keyspace, ValueKeys.PartOf(value.Id, 0).Span) == value.LengthOf(0)
                && Look(keyspace, ValueKeys.PartOf(value.Id, value.PartCount - 1).Span) == value.LengthOf(value.PartCount - 1) ? null
            : CommitOutcome.UploadAgain;
    }

    /// <summary>Bytes of a part, which may have to be read for that; -1 where it does not exist.</summary>
    private int Look(KeyspaceId keyspace, ReadOnlySpan<byte> part)
    {
        var bytes = batch.ValueBytes(keyspace, part, out var readBytes);
        _left -= readBytes;
        return bytes;
    }
}
