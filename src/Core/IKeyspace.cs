using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Reads and writes a Quicksilver cluster. Thread-safe; one client per process is enough. All its calls are one session: reads
/// include the client's own writes and never go back in time, whichever node answers.
/// Throws <see cref="QuicksilverException"/> for errors that a caller can only report or retry, <see cref="ArgumentException"/> for invalid
/// arguments, before anything is sent, <see cref="OperationCanceledException"/> if the caller cancels, and <see cref="ObjectDisposedException"/>
/// after the client was disposed. Methods that return a sequence throw when it is enumerated.
/// </summary>
public interface IQuicksilverClient
{
    /// <summary>
    /// Returns a keyspace by name, without a network call: whether it exists is checked by the first operation. Throws
    /// <see cref="ArgumentException"/> for an invalid name.
    /// </summary>
    IKeyspace Keyspace(string name);

    /// <summary>Creates, deletes and lists keyspaces.</summary>
    ICatalog Catalog { get; }

    /// <summary>
    /// What the session has seen, to continue it in another process; null before the first answer. Set it to continue another session. After a
    /// token of another cluster the next read fails with ForeignPosition; after one with a revision that does not exist, with NotYet.
    /// A session from before a restore of the hub continues in the restored one.
    /// </summary>
    SessionToken? Session { get; set; }
}

/// <summary>One keyspace. Thread-safe.</summary>
public interface IKeyspace
{
    KeyspaceName Name { get; }

    /// <summary>What the keys of this keyspace were.</summary>
    IKeyspaceHistory History { get; }

    /// <summary>Reads a key. Returns null if it does not exist.</summary>
    ValueTask<Entry?> GetAsync(Key key, ReadOptions? options = null, CancellationToken cancellation = default);

    /// <summary>Reads up to 10,000 keys from one revision. The result has their order, with null for each key that does not exist.</summary>
    ValueTask<IReadOnlyList<Entry?>> GetManyAsync(IReadOnlyList<Key> keys, ReadOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Says that the application cannot use a value. If the keyspace is staged, the application is reported as unhealthy until the key has
    /// another value, which stops the rollout. It does not wait, and reads still return the value.
    /// </summary>
    /// <param name="entry">As it was read; null if the key must not be missing.</param>
    /// <param name="reason">Operators see it, so leave out the value.</param>
    void Reject(Key key, Entry? entry, string reason);

    /// <summary>
    /// Sets a key. The bytes of the value must not change until the call returns. One over 1 MiB (<see cref="Limits.MaxValueBytes"/>) is sent in parts; the key is
    /// set when all have arrived.
    /// </summary>
    ValueTask<CommitResult> PutAsync(Key key, ReadOnlyMemory<byte> value, WriteOptions? options = null, CancellationToken cancellation = default);

    /// <summary>Sets a key to UTF-8 text.</summary>
    ValueTask<CommitResult> PutAsync(Key key, string value, WriteOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Sets a key to what a stream has from its position on, up to <see cref="Limits.MaxLargeValueBytes"/> and what the hub permits. No more than a few parts of it
    /// are in memory. The stream is not disposed; what it throws is passed on, and nothing is changed then.
    /// </summary>
    ValueTask<CommitResult> PutAsync(Key key, Stream value, WriteOptions? options = null, CancellationToken cancellation = default);

    /// <summary>Deletes a key.</summary>
    ValueTask<CommitResult> DeleteAsync(Key key, WriteOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Deletes all keys with a prefix at one revision, as <see cref="Mutation.DeletePrefix"/>. Fails with InvalidRequest and deletes nothing if
    /// there are more than 100,000 rows. The options cannot have conditions.
    /// </summary>
    ValueTask<CommitResult> DeletePrefixAsync(Key prefix, WriteOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Changes several keys at one revision if all conditions hold, else none. Retries with the same operation ID until the outcome is certain or
    /// the deadline passes; then a <see cref="QuicksilverException"/> says whether the write may have happened. Cancelling a write that was sent
    /// only stops the waiting. A large transaction, of up to 250,000 mutations and 100 MiB, is uploaded in parts first.
    /// </summary>
    ValueTask<CommitResult> CommitAsync(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, WriteOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Reads rows in ascending or descending key order, page by page. Each page is from one revision, which is never older than that of the page before.
    /// The rows have all changes of a bulk transaction or none. If that needs a state that the nodes no longer keep, it fails with TooOld.
    /// </summary>
    IAsyncEnumerable<Row> ScanAsync(ScanOptions? options = null, CancellationToken cancellation = default);

    /// <summary>As <see cref="ScanAsync"/>, without transferring the values. A page can have up to 10,000 keys, whatever the size of their values.</summary>
    IAsyncEnumerable<RowHead> ScanKeysAsync(ScanOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Returns every change of the keyspace, or of keys with a prefix, once and in order. Ends when it is cancelled, when the keyspace is deleted, or
    /// when changes are no longer retained. Continues after lost gateways, restarted nodes and a change of region. The session counts delivered
    /// changes as read. Throws <see cref="QuicksilverException"/> if a retry cannot help: the keyspace does not exist, the cursor is invalid or of
    /// another cluster, or the node does not hold the keyspace or has a damaged log. Throws <see cref="ArgumentException"/> for invalid options.
    /// With <see cref="WatchOptions.WithInitialState"/>, it returns the existing keys first.
    /// If the name of a staged keyspace comes to stand for another ring, one event has the changes that lead to its content.
    /// </summary>
    IAsyncEnumerable<WatchEvent> WatchAsync(WatchOptions? options = null, CancellationToken cancellation = default);

    /// <summary>
    /// Reads one page of rows, for callers that store the cursor. Pass the cursor of the previous page, or an empty one for the first page. A cursor
    /// works at any node of the cluster, for a scan with the same keyspace, prefix, start, end and direction; else the call fails with InvalidRequest.
    /// Some minutes after a bulk transaction, an earlier cursor may fail with TooOld. Start with the first page then.
    /// </summary>
    ValueTask<ScanPage<Row>> ScanPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation = default);

    /// <summary>As <see cref="ScanPageAsync"/>, without the values. The cursors of both are interchangeable.</summary>
    ValueTask<ScanPage<RowHead>> ScanKeysPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation = default);

    /// <summary>
    /// Returns the number and the bytes of the keys with a prefix that the caller may read. The node counts for about 2 s at most, and
    /// then returns an estimate.
    /// </summary>
    ValueTask<KeyspaceSize> GetSizeAsync(string prefix = "", ReadOptions? options = null, CancellationToken cancellation = default);
}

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
