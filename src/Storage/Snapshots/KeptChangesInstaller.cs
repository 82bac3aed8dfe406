using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Writes <see cref="KeptChanges"/> into a restored store, as the first records of its new history. For a store that no one
/// else uses yet.
/// </summary>
internal static class KeptChangesInstaller
{
    /// <summary>The author of these records in the audit.</summary>
    private static ReadOnlySpan<byte> Author => "qs-restore"u8;

    /// <summary>Durable on return. Throws <see cref="StorageException"/>.</summary>
    public static void Install(NodeStore store, KeyspaceName name, IReadOnlyList<PolicyChange> changes)
    {
        if (changes.Count == 0)
        {
            return;
        }

        var now = store.Progress.LogTime;
        var batch = new ApplyBatch(store);
        batch.Begin();
        try
        {
            var existing = batch.FindKeyspace(name);
            var keyspace = existing?.Id ?? batch.NextKeyspace;
            if (existing is null)
            {
                var row = CatalogRow.Write(keyspace, KeyspaceSettings.Default, batch.Revision.Next);
                Append(batch, KeyspaceId.Catalog, name.Value, row, now);
            }

            foreach (var (key, value) in changes)
            {
                Append(batch, keyspace, key, value is null ? null : Encoding.Latin1.GetBytes(value), now);
            }

            batch.Commit();
        }
        finally
        {
            batch.Reset();
        }

        store.Sync();
    }

    private static void Append(ApplyBatch batch, KeyspaceId keyspace, string key, byte[]? value, LogTime now)
    {
        var mutations = new ByteWriter();
        mutations.WriteVarint(1);
        MutationFormat.Write(mutations, value is null ? MutationKind.Delete : MutationKind.Put, Encoding.Latin1.GetBytes(key), default, value);
        var operation = new OperationId(now, batch.History.Low, (ulong)batch.Revision.Next.Value);
        batch.Append(keyspace, now, operation, ChainHash.DigestOf(mutations.WrittenSpan), Author, mutations.WrittenSpan);
    }
}
