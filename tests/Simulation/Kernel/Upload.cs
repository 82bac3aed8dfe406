using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation;

/// <summary>The commands of one small bulk transaction, with a random secret and two to four parts.</summary>
internal sealed class Upload
{
    private readonly KeyspaceId _keyspace;
    private readonly ValueId _secret;

    /// <param name="changes">At least two, in key order.</param>
    public Upload(KeyspaceId keyspace, Mutation[] changes, Random random)
    {
        var parts = random.Next(2, 5);
        (_keyspace, _secret) = (keyspace, new((ulong)random.NextInt64(), (ulong)random.NextInt64()));
        (Changes, Parts) = (changes, [.. changes.Chunk((changes.Length + parts - 1) / parts)]);
    }

    public Mutation[] Changes { get; }

    public Mutation[][] Parts { get; }

    public ReadOnlyMemory<byte> Part(int index, OperationId id, params Condition[] conditions)
    {
        var writer = new ByteWriter();
        new BulkPart(BulkCommit.UploadOf(_secret), index).Write(writer, _keyspace, id, conditions, Parts[index], CommandOptions.None);
        return writer.ToArray();
    }

    public ReadOnlyMemory<byte> Commit(OperationId id, params Condition[] conditions)
    {
        var (writer, deletes) = (new ByteWriter(), Changes.Count(change => change.Kind == MutationKind.Delete));
        new BulkCommit(_secret, Parts.Length, Changes.Length - deletes, deletes).Write(
            writer, _keyspace, id, conditions, Changes[0].Key, Changes[^1].Key, CommandOptions.None);
        return writer.ToArray();
    }

    /// <summary>For planted bugs: the changes of a part as an ordinary transaction.</summary>
    public ReadOnlyMemory<byte> Batch(int index, OperationId id)
    {
        var writer = new ByteWriter();
        CommandWriter.WriteTransaction(writer, _keyspace, id, [], Parts[index]);
        return writer.ToArray();
    }
}
