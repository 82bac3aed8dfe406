using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Testing;

/// <summary>The part of a change log that belongs to one keyspace.</summary>
public static class KeyspaceLog
{
    /// <summary>
    /// Revisions of one keyspace from a sequence on, at most <paramref name="max"/>; throws Corrupt at a gap in the sequence.
    /// </summary>
    internal static List<Revision> ReadRevisions(View view, KeyspaceId keyspace, KeyspaceSequence from, int max)
    {
        var revisions = new List<Revision>();
        using var cursor = view.OpenKeyspaceLog(keyspace);
        var next = from;
        for (var more = cursor.Seek(from); more && revisions.Count < max; more = cursor.Next())
        {
            if (cursor.Sequence != next)
            {
                throw new StorageException(StorageFault.Corrupt, $"The log of keyspace {keyspace} has a gap: sequence {next} is missing, {cursor.Sequence} follows.");
            }

            if (cursor.Revision > view.Position.Revision)
            {
                break;
            }

            revisions.Add(cursor.Revision);
            next = next.Next;
        }

        return revisions;
    }
}
