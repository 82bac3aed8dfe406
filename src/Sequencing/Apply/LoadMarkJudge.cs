using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Judges the transactions that put or delete one of the <see cref="LoadMarks"/>. No guard applies: they change no key.</summary>
internal static class LoadMarkJudge
{
    /// <summary>Nodes and tools follow the system keyspaces, and must not wait.</summary>
    public static bool MayMark(KeyspaceName keyspace) => SystemKeyspaces.Find(keyspace.Value) is null;

    /// <summary>Null if it is to be appended. Each import deletes its mark, so that takes no revision if there is none.</summary>
    public static CommitOutcome? Judge(in CommandView command, KeyspaceState keyspace, ApplyBatch batch) =>
        MayMark(keyspace.Name) && LoadMarks.TryRead(command.MutationBytes, out var mark)
        && mark.IsPut == (batch.RowRevision(keyspace.Id, mark.Key) == Revision.None)
            ? null
            : CommitOutcome.Unchanged(batch.Revision);
}
