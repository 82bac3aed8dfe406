using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>The changes of one record as an audit shows them.</summary>
internal static class RecordChanges
{
    /// <summary>Visits the changes of keys in a record that is not a bulk transaction, without hidden rows.</summary>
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

    /// <summary>
    /// Visits changes of a bulk transaction in key order, and reads only the parts that have them. The node must have its parts.
    /// </summary>
    /// <param name="prefixes">In order; none of them covers another.</param>
    /// <param name="after">Only keys after this one.</param>
    /// <param name="visit">Returns false to stop.</param>
    public static void VisitBulk(
        View view, in RecordView record, List<ReadOnlyMemory<byte>> prefixes, ReadOnlySpan<byte> after,
        Func<ChangeKind, MutationView, bool> visit)
    {
        if (prefixes is [])
        {
            return;
        }

        using var changes = new MutationCursor(view, record);
        changes.SkipTo(after.SequenceCompareTo(prefixes[0].Span) > 0 ? after : prefixes[0].Span);
        for (var i = 0; changes.Next(out var change);)
        {
            while (!change.Key.StartsWith(prefixes[i].Span) && change.Key.SequenceCompareTo(prefixes[i].Span) > 0)
            {
                if (++i == prefixes.Count)
                {
                    return;
                }
            }

            if (!change.Key.StartsWith(prefixes[i].Span))
            {
                changes.SkipTo(prefixes[i].Span);
            }
            else if (change.ChangesBelow([]) && change.Key.SequenceCompareTo(after) > 0
                && !visit(change.IsPut ? ChangeKind.Put : ChangeKind.Deleted, change))
            {
                return;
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
