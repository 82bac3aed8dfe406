using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>A keyspace whose writes are logged.</summary>
internal sealed class LoggedKeyspace(IKeyspace keyspace, LoggedClient log) : IKeyspace
{
    /// <summary>A transaction can have 10,000: the change log has them all.</summary>
    private const int MaxKeys = 10;

    /// <inheritdoc/>
    public KeyspaceName Name => keyspace.Name;

    /// <inheritdoc/>
    public IKeyspaceHistory History => log.Name(keyspace.History);

    /// <inheritdoc/>
    public void Reject(Key key, Entry? entry, string reason) => keyspace.Reject(key, entry, reason);

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, ReadOnlyMemory<byte> value, WriteOptions? options, CancellationToken cancellation) =>
        RunAsync("put", [key], Text(options), () => keyspace.PutAsync(key, value, options, cancellation));

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, string value, WriteOptions? options, CancellationToken cancellation) =>
        RunAsync("put", [key], Text(options), () => keyspace.PutAsync(key, value, options, cancellation));

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, Stream value, WriteOptions? options, CancellationToken cancellation) =>
        RunAsync("put", [key], Text(options), () => keyspace.PutAsync(key, value, options, cancellation));

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeleteAsync(Key key, WriteOptions? options, CancellationToken cancellation) =>
        RunAsync("delete", [key], Text(options), () => keyspace.DeleteAsync(key, options, cancellation));

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeletePrefixAsync(Key prefix, WriteOptions? options, CancellationToken cancellation) =>
        RunAsync("delete prefix", [prefix], null, () => keyspace.DeletePrefixAsync(prefix, options, cancellation));

    /// <inheritdoc/>
    public ValueTask<CommitResult> CommitAsync(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, WriteOptions? options, CancellationToken cancellation) => RunAsync(
            $"transaction of {mutations.Count}", mutations.Select(mutation => mutation.Key), conditions.Count > 0 ? $"{conditions.Count} conditions" : null,
            () => keyspace.CommitAsync(conditions, mutations, options, cancellation));

    private ValueTask<CommitResult> RunAsync(string what, IEnumerable<Key> keys, string? condition, Func<ValueTask<CommitResult>> write) =>
        log.RunAsync(what, Name.Value, [.. keys.Take(MaxKeys).Select(key => key.ToString())], condition, write);

    private static string? Text(WriteOptions? options) => options switch
    {
        { IfAbsent: true } => "absent",
        { IfRevision: { } revision } => $"revision {revision}",
        _ => null,
    };

    /// <inheritdoc/>
    public ValueTask<Entry?> GetAsync(Key key, ReadOptions? options, CancellationToken cancellation) => keyspace.GetAsync(key, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<Entry?>> GetManyAsync(IReadOnlyList<Key> keys, ReadOptions? options, CancellationToken cancellation) => keyspace.GetManyAsync(keys, options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<Row> ScanAsync(ScanOptions? options, CancellationToken cancellation) => keyspace.ScanAsync(options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<RowHead> ScanKeysAsync(ScanOptions? options, CancellationToken cancellation) => keyspace.ScanKeysAsync(options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> WatchAsync(WatchOptions? options, CancellationToken cancellation) => keyspace.WatchAsync(options, cancellation);

    /// <inheritdoc/>
    public ValueTask<ScanPage<Row>> ScanPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation) => keyspace.ScanPageAsync(options, cursor, cancellation);

    /// <inheritdoc/>
    public ValueTask<ScanPage<RowHead>> ScanKeysPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation) => keyspace.ScanKeysPageAsync(options, cursor, cancellation);

    /// <inheritdoc/>
    public ValueTask<KeyspaceSize> GetSizeAsync(string prefix = "", ReadOptions? options = null, CancellationToken cancellation = default) =>
        keyspace.GetSizeAsync(prefix, options, cancellation);
}
