using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Packs what a record changes into the blocks of answers (<see cref="ReadBlocks"/>).</summary>
internal static class ChangeBlock
{
    /// <summary>Packs the changes of keys with some prefixes, in their order. False if there are none, and then nothing is written.</summary>
    /// <param name="prefixes">None starts with another.</param>
    /// <param name="elsewhere">Bytes of large values that the changes refer to are added to it.</param>
    public static bool TryPackBelow(
        View view, in RecordView record, ReadOnlySpan<ReadOnlyMemory<byte>> prefixes, bool withValues, ByteWriter changes,
        ref long elsewhere)
    {
        var wanted = 0;
        var reader = new ByteReader(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            foreach (var prefix in prefixes)
            {
                wanted += mutation.ChangesBelow(prefix.Span) ? 1 : 0;
            }
        }

        if (wanted == 0)
        {
            return false;
        }

        changes.WriteVarint(record.Header.Revision.Value);
        changes.WriteVarint(wanted);
        reader = new(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            foreach (var prefix in prefixes)
            {
                if (mutation.ChangesBelow(prefix.Span))
                {
                    // A prefix delete is of the keys that are asked for, and of no others.
                    var key = mutation.Key.Length >= prefix.Length ? mutation.Key : prefix.Span;
                    Pack(view, record.Header, mutation, key, withValues, changes);
                    elsewhere += ElsewhereBytes(mutation, withValues);
                }
            }
        }

        return true;
    }

    /// <summary>Packs what a record made of one key. False where it does not change it, and then nothing is written.</summary>
    /// <param name="elsewhere">Bytes of a large value that the change refers to are added to it.</param>
    public static bool TryPack(
        View view, in RecordView record, ReadOnlySpan<byte> key, bool withValues, ByteWriter changes, ref long elsewhere)
    {
        // The last counts: what is put comes behind the deletion of a prefix that it has.
        scoped MutationView last = default;
        var reader = new ByteReader(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Changes(key))
            {
                last = mutation;
            }
        }

        if (last.Kind == MutationKind.Unspecified)
        {
            return false;
        }

        changes.WriteVarint(record.Header.Revision.Value);
        changes.WriteVarint(1);
        Pack(view, record.Header, last, last.Key, withValues, changes);
        elsewhere += ElsewhereBytes(last, withValues);
        return true;
    }

    /// <summary>Packs the row of a key as the change that made it.</summary>
    public static void Pack(View view, ReadOnlySpan<byte> key, DataRow row, bool withValues, ByteWriter changes)
    {
        var expiresAt = view.ToWall(row.ExpiresAt);
        changes.WriteVarint(row.Revision.Value);
        changes.WriteVarint(1);
        changes.WriteBytes(key);
        ReadBlocks.WriteFound(changes, withValues
            ? new(row.Revision, expiresAt, row.Metadata, row.Value, row.IsReference)
            : new(row.Revision, expiresAt, default, default));
    }

    public static long ElsewhereBytes(in MutationView mutation, bool withValues) =>
        withValues && mutation.Kind == MutationKind.PutReference ? ValueReference.Read(mutation.Value).LengthBytes : 0;

    /// <summary>Packs one change, without the head of its revision.</summary>
    public static void Pack(
        View view, in RecordHeader header, in MutationView mutation, ReadOnlySpan<byte> key, bool withValues, ByteWriter changes)
    {
        changes.WriteBytes(key);
        if (!mutation.IsPut)
        {
            ReadBlocks.WriteWithout(changes, mutation.Kind == MutationKind.DeletePrefix ? RowState.PrefixDeleted : RowState.Absent);
            return;
        }

        var expiresAt = view.ToWall(mutation.ExpiresAt(header.LogTime));
        ReadBlocks.WriteFound(changes, withValues ? new(header.Revision, expiresAt, mutation.Metadata, mutation.Value, mutation.Kind == MutationKind.PutReference) : new(header.Revision, expiresAt, default, default));
    }
}
