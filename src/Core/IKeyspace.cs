using Quicksilver.Model;

namespace Quicksilver.Client;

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
