using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Names a transaction that is one part of an upload (<see cref="CommandOptions.BulkPart"/>).</summary>
internal readonly record struct BulkPart(ValueId Upload, int Index)
{
    public Key Key => BulkKeys.PartOf(Upload, Index);

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static BulkPart Read(ref ByteReader reader) =>
        new(ValueId.Read(reader.Take(ValueId.SizeBytes)), reader.ReadCount(Limits.MaxBulkParts - 1, "the number of the part"));

    /// <summary>Writes the command of this part. Its mutations are in key order, and its conditions compare revisions of keys.</summary>
    public void Write(
        ByteWriter writer, KeyspaceId keyspace, OperationId operationId, IReadOnlyCollection<Condition> conditions,
        IReadOnlyCollection<Mutation> mutations, CommandOptions options)
    {
        var head = new ByteWriter();
        Upload.Write(head.Reserve(ValueId.SizeBytes));
        head.WriteVarint(Index);
        CommandWriter.WriteTransaction(
            writer, keyspace, operationId, conditions, mutations, options | CommandOptions.BulkPart, head.WrittenSpan);
    }

    /// <summary>Says which rule of parts a readable command breaks; null if it breaks none.</summary>
    public static string? ProblemOf(in CommandView part)
    {
        if (part.Bytes.Length > Limits.MaxBulkPartBytes)
        {
            return $"A part of a bulk transaction has {part.Bytes.Length} bytes; the limit is {Limits.MaxBulkPartBytes}.";
        }

        var conditions = part.Conditions;
        for (var left = part.ConditionCount; left > 0; left--)
        {
            if (ConditionView.Read(ref conditions).Kind is not (ConditionKind.Absent or ConditionKind.RevisionIs))
            {
                return "A part of a bulk transaction cannot have a condition on changes since a revision.";
            }
        }

        ReadOnlySpan<byte> previous = default;
        var mutations = new ByteReader(part.MutationBytes);
        for (var left = mutations.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref mutations);
            if (!(mutation.IsPut || mutation.Kind == MutationKind.Delete) || ValueKeys.Include(mutation.Key)
                || mutation.Key.SequenceCompareTo(previous) <= 0)
            {
                return "A part of a bulk transaction may only put and delete keys of applications, each once and in key order.";
            }

            previous = mutation.Key;
        }

        return previous.IsEmpty ? "A part of a bulk transaction has no mutation." : null;
    }
}
