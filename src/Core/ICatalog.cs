using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Creates, deletes and lists keyspaces. Thread-safe.</summary>
public interface ICatalog
{
    /// <summary>Creates a keyspace. Returns Unchanged if it exists with these settings, and fails with KeyspaceExists if it has others.</summary>
    ValueTask<CommitResult> CreateAsync(string name, KeyspaceSettings? settings = null, CancellationToken cancellation = default);

    /// <summary>Changes the settings of a keyspace. Returns Unchanged if it has them, and fails with KeyspaceNotFound if it does not exist.</summary>
    ValueTask<CommitResult> UpdateAsync(string name, KeyspaceSettings settings, CancellationToken cancellation = default);

    /// <summary>Deletes a keyspace and all its keys. Fails with KeyspaceNotFound if it does not exist.</summary>
    ValueTask<CommitResult> DeleteAsync(string name, CancellationToken cancellation = default);

    /// <summary>
    /// Brings back the keys of the keyspace that was last deleted under a name, within the retention of the hub. It creates the keyspace if it does not exist, overwrites
    /// no key, and writes one revision, or batches if the keys exceed a bulk transaction. Tables, settings and flags wait until it is
    /// complete: if it fails, call it again for the rest.
    /// Fails with TooOld if the hub no longer has the keyspace, and with AccessDenied for a
    /// principal that may not both maintain the cluster and read the keyspace.
    /// </summary>
    /// <param name="into">The keyspace that gets the keys; null for one of the same name.</param>
    /// <param name="progress">Is told how many keys are done.</param>
    ValueTask<UndeleteResult> UndeleteAsync(string name, string? into = null, IProgress<long>? progress = null, CancellationToken cancellation = default);

    /// <summary>Returns a keyspace with its settings, or null if it does not exist.</summary>
    ValueTask<KeyspaceInfo?> FindAsync(string name, ReadOptions? options = null, CancellationToken cancellation = default);

    /// <summary>Returns all keyspaces in name order.</summary>
    IAsyncEnumerable<KeyspaceInfo> ListAsync(ReadOptions? options = null, CancellationToken cancellation = default);

    /// <summary>Reads one page of keyspaces in name order.</summary>
    /// <param name="prefix">Only names that start with it; empty for all.</param>
    /// <param name="after">Only names after this one: <see cref="KeyspacePage.Next"/> of the previous page. Null for the first page.</param>
    /// <param name="limit">Maximum number of keyspaces, 1 to 10,000.</param>
    ValueTask<KeyspacePage> ListPageAsync(string prefix, string? after, int limit, ReadOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Reads who changed what, in all keyspaces, the newest first, as far back as the change log reaches. A page takes bounded time: it can be empty and still not
    /// be the last. A principal without the right to audit gets only what it may change, and AccessDenied if that is nothing.
    /// </summary>
    ValueTask<AuditPage> ReadAuditPageAsync(AuditFilter? filter = null, CancellationToken cancellation = default);
}
