using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>The changes of one record as an audit shows them.</summary>
internal static class RecordChanges
{
    /// <summary>Visits the changes of keys, without the parts of large values.</summary>
    public static void Visit(in RecordView record, Action<ChangeKind, MutationView> visit)
    {
        var reader = new ByteReader(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.ChangesBelow([]))
            {
                var isOfPrefix = mutation.Kind == MutationKind.DeletePrefix;
                visit(mutation.IsPut ? ChangeKind.Put : isOfPrefix ? ChangeKind.PrefixDeleted : ChangeKind.Deleted, mutation);
            }
        }
    }

    /// <summary>What a record of the catalog did to which keyspace, and the id of that keyspace if it was deleted.</summary>
    public static (ChangeKind Kind, KeyspaceName? Name, KeyspaceId? Dropped) OfCatalog(in RecordView record)
    {
        (ChangeKind Kind, KeyspaceName? Name, KeyspaceId? Dropped) found = default;
        var reader = new ByteReader(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Kind == MutationKind.DropKeyspace)
            {
                found.Dropped = mutation.DroppedKeyspace;
                continue;
            }

            found.Name = KeyspaceName.Parse(Encoding.ASCII.GetString(mutation.Key));
            found.Kind = !mutation.IsPut ? ChangeKind.KeyspaceDeleted
                : CatalogRow.Read(mutation.Value).CreatedAt == record.Header.Revision ? ChangeKind.KeyspaceCreated
                : ChangeKind.KeyspaceUpdated;
        }

        return found;
    }
}
