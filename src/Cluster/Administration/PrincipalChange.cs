using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Writes a principal, and revokes in the same transaction the certificates that the hub may have signed for the keys that it drops.</summary>
internal static class PrincipalChange
{
    /// <param name="rows">The keyspace of the access rights.</param>
    /// <param name="read">The keys that the principal had, and the revision of its row. The write fails if that has changed.</param>
    /// <param name="next">Null removes the principal.</param>
    public static async Task<CommitResult> CommitAsync(
        IKeyspace rows, string name, (IEnumerable<string> Keys, Revision Revision) read, AccessRule? next, CancellationToken cancellation)
    {
        var key = AccessRows.PrincipalPrefix + name;
        List<Mutation> changes = [next is null ? Mutation.Delete(key) : Mutation.Put(key, Encoding.ASCII.GetBytes(next.ToString()))];
        var dropped = read.Keys.Except(next?.Keys ?? []).Where(one => StaticSecret.IdOf(one) is null).Select(KeyId.Of).ToList();

        // Without this row, the certificates were never limited, and the hub has signed none.
        if (dropped.Count > 0 && await rows.GetAsync(CertificateRow.Key, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is not null)
        {
            changes.AddRange(dropped.Select(id => Mutation.Put(RevocationRows.Prefix + id, Encoding.ASCII.GetBytes($"removed key of {name}"))));
        }

        var unchanged = read.Revision == Revision.None ? Condition.Absent(key) : Condition.RevisionIs(key, read.Revision);
        return await rows.CommitAsync([unchanged], changes, cancellation: cancellation).ConfigureAwait(false);
    }
}
