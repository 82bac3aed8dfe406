using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Applies <see cref="CommandOptions.KeepExpiry"/>. The change log gets ordinary mutations.
/// A time to live that the client computes would extend the key by the duration of each write.
/// </summary>
internal static class KeptExpiry
{
    /// <summary>Returns the refusal if the key is due. A new revision would void the hub's deletion, and steady edits could do so for ever.</summary>
    /// <param name="mutations">Those for the record of the transaction, with their count in front.</param>
    public static CommitOutcome? Judge(scoped in CommandView command, ApplyBatch batch, LogTime now, out ReadOnlySpan<byte> mutations)
    {
        // Admission lets in only a single put. Apply must not fail on anything else.
        var reader = new ByteReader(mutations = command.MutationBytes);
        if (!IsWanted(command) || reader.ReadVarint() != 1 || MutationFormat.Read(ref reader) is not { IsPut: true } put || ValueKeys.Include(put.Key))
        {
            return null;
        }

        var end = batch.RowExpiry(command.Keyspace, put.Key);
        if (end == LogTime.None || put.ExpiresAt(now) != LogTime.None)
        {
            return null;
        }

        if (end.Value <= now.Value)
        {
            return CommitOutcome.ConditionFailed(0, batch.RowRevision(command.Keyspace, put.Key));
        }

        var writer = new ByteWriter();
        writer.WriteVarint(1);
        MutationFormat.Write(writer, WithTimeLeft(put, TimeSpan.FromMilliseconds(end.Value - now.Value)));
        mutations = writer.WrittenSpan;
        return null;
    }

    private static bool IsWanted(in CommandView command) => (command.Options & CommandOptions.KeepExpiry) != 0;

    private static Mutation WithTimeLeft(in MutationView put, TimeSpan left)
    {
        var key = Key.From(put.Key);
        left = left < Limits.MaxTimeToLive ? left : Limits.MaxTimeToLive;
        return put.Kind == MutationKind.PutReference
            ? Mutation.PutReference(key, ValueReference.Read(put.Value), put.Metadata.ToArray(), left)
            : Mutation.Put(key, put.Value.ToArray(), put.Metadata.ToArray(), left);
    }
}
