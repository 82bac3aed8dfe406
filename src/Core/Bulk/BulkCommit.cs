using System.Security.Cryptography;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Names the upload that a transaction commits (<see cref="CommandOptions.BulkCommit"/>), and its totals.</summary>
/// <param name="Secret">Only the uploader knows it, because the parts have only its hash.</param>
internal readonly record struct BulkCommit(ValueId Secret, int Parts, int Puts, int Deletes)
{
    public static readonly CommitOutcome NeedsLevel = CommitOutcome.Denied(
        $"A bulk transaction needs feature level {FeatureLevels.BulkTransactions}. Upgrade all nodes, and run qs hub upgrade") with
    {
        Reasons = ErrorReasons.NeedsBulk,
    };

    public static ValueId UploadOf(ValueId secret)
    {
        Span<byte> bytes = stackalloc byte[ValueId.SizeBytes];
        secret.Write(bytes);
        return ValueId.Read(SHA256.HashData(bytes));
    }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    public static BulkCommit Read(ref ByteReader reader)
    {
        var secret = ValueId.Read(reader.Take(ValueId.SizeBytes));
        var parts = reader.ReadCount(Limits.MaxBulkParts, "the number of parts");
        var puts = reader.ReadCount(Limits.MaxBulkMutations, "the number of puts");
        return new(secret, parts, puts, reader.ReadCount(Limits.MaxBulkMutations - puts, "the number of deletes"));
    }

    /// <summary>
    /// Writes the command. It names the first and the last key as deletes, which are not applied. They let a gateway check the rights of
    /// the caller as it does for any transaction.
    /// </summary>
    public void Write(
        ByteWriter writer, KeyspaceId keyspace, OperationId operationId, IReadOnlyCollection<Condition> conditions, Key first, Key last,
        CommandOptions options)
    {
        var head = new ByteWriter();
        Secret.Write(head.Reserve(ValueId.SizeBytes));
        head.WriteVarint(Parts);
        head.WriteVarint(Puts);
        head.WriteVarint(Deletes);
        CommandWriter.WriteTransaction(
            writer, keyspace, operationId, conditions, BoundsOf(first, last), options | CommandOptions.BulkCommit, head.WrittenSpan);
    }

    /// <summary>True if the command of a commit names these keys as its first and last.</summary>
    public static bool HasBounds(in CommandView commit, Key first, Key last)
    {
        var (bounds, expected) = (BoundsOf(first, last), new ByteWriter());
        expected.WriteVarint(bounds.Length);
        Array.ForEach(bounds, bound => MutationFormat.Write(expected, bound));
        return commit.MutationBytes.SequenceEqual(expected.WrittenSpan);
    }

    private static Mutation[] BoundsOf(Key first, Key last) =>
        first == last ? [Mutation.Delete(first)] : [Mutation.Delete(first), Mutation.Delete(last)];
}
