using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Reads what a keyspace has, for an import. Invariant: each read includes all writes that the hub had acknowledged when it began.
/// For many rows it asks the hub only for its revision, and reads in the region, so the rows do not cross the link to the hub.
/// </summary>
internal sealed class StoredRows(IKeyspace keyspace, CancellationToken cancellation)
{
    /// <summary>Fewer bytes are read at the hub, which saves a round trip.</summary>
    private const int FewBytes = 16 * 1024;

    /// <summary>Smaller batches are of a short or slow input, or have long values. Gets serve them well.</summary>
    private const int MinScannedRows = 1_000;

    private volatile bool _readsAtHub;
    private volatile ScannedRows? _scanned;

    /// <summary>Lets large batches be compared with a scan. Without it, and if it fails, each key is read.</summary>
    public void AllowScan(ImportSettings settings, LogPosition start) => _scanned =
        keyspace is IClientKeyspace && keyspace.History is KeyspaceHistory history ? new(keyspace, history, settings, start, cancellation) : null;

    /// <summary>The hub's position, and the first key with a prefix.</summary>
    public ValueTask<ScanPage<RowHead>> AskHubAsync(ReadOnlyMemory<byte> prefix) =>
        keyspace.ScanKeysPageAsync(new() { Prefix = prefix, PageSize = 1, Read = ReadOptions.Linearizable }, default, cancellation);

    /// <summary>Sets the outcome of each row.</summary>
    public async Task CompareAsync(ImportBatch batch)
    {
        var rest = batch.Rows.Count < MinScannedRows ? null : await AskScannedAsync(scanned => scanned.SkipStoredAsync(batch)).ConfigureAwait(false);
        var rows = rest ?? batch.Rows;
        if (rows.Count > 0)
        {
            var isFew = rows.Count < ListSettings.DefaultBatchRows && rows.Sum(row => row.Bytes) < FewBytes;
            var options = isFew ? ReadOptions.Linearizable : await FindCurrentAsync(rows[0].Key.Memory).ConfigureAwait(false);
            await CompareAsync(rows, options).ConfigureAwait(false);
        }
    }

    /// <summary>The keys with a prefix, a page at a time. The node reads the next page meanwhile.</summary>
    public async IAsyncEnumerable<List<Key>> ListAsync(
        ReadOnlyMemory<byte> prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        if (await AskScannedAsync(scanned => scanned.FindKeysAsync()).ConfigureAwait(false) is { } known)
        {
            foreach (var page in known.ReadPages())
            {
                yield return page;
            }

            yield break;
        }

        var current = await FindCurrentAsync(prefix).ConfigureAwait(false);
        for (var next = ReadPageAsync(default); next is not null;)
        {
            var page = await next.ConfigureAwait(false);
            next = page.Cursor.IsEmpty ? null : ReadPageAsync(page.Cursor);
            next?.ObserveException();
            yield return [.. page.Rows.Select(row => row.Key)];
        }

        Task<ScanPage<RowHead>> ReadPageAsync(ReadOnlyMemory<byte> cursor) => ReadAsync(
            current, read => keyspace.ScanKeysPageAsync(
                new() { Prefix = prefix, PageSize = Limits.MaxScanRows, Read = read, AcceptsMixedPages = true }, cursor, stop));
    }

    private async Task<T?> AskScannedAsync<T>(Func<ScannedRows, Task<T>> ask)
    {
        try
        {
            return _scanned is { } scanned ? await ask(scanned).ConfigureAwait(false) : default;
        }
        catch (QuicksilverException)
        {
            _scanned = null;
            return default;
        }
    }

    private async Task<ReadOptions> FindCurrentAsync(ReadOnlyMemory<byte> prefix) =>
        _readsAtHub ? ReadOptions.Linearizable : ReadOptions.AtLeast((await AskHubAsync(prefix).ConfigureAwait(false)).Position);

    private async Task CompareAsync(List<ImportRow> rows, ReadOptions options)
    {
        try
        {
            // The hash of a large value is enough.
            var keys = rows.ConvertAll(row => row.Key);
            var stored = await ReadAsync(options, read => keyspace.GetManyAsync(keys, read with { WithLargeValues = false }, cancellation))
                .ConfigureAwait(false);
            for (var i = 0; i < rows.Count; i++)
            {
                rows[i].CompareWith(stored[i]);
            }
        }
        catch (Exception e) when (rows.Count > 1 && e is ArgumentException or QuicksilverException { Code: QuicksilverErrorCode.Overloaded })
        {
            // The stored values are much longer than the new ones, and do not fit into one read.
            await CompareAsync(rows[..(rows.Count / 2)], options).ConfigureAwait(false);
            await CompareAsync(rows[(rows.Count / 2)..], options).ConfigureAwait(false);
        }
    }

    /// <summary>A region may lack the keyspace or some of its shards, and still pass writes on.</summary>
    private async Task<T> ReadAsync<T>(ReadOptions options, Func<ReadOptions, ValueTask<T>> read)
    {
        if (!_readsAtHub && options.Consistency != ReadConsistency.Linearizable)
        {
            try
            {
                return await read(options).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code is not (QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.Overloaded))
            {
                _readsAtHub = true;
            }
        }

        return await read(ReadOptions.Linearizable).ConfigureAwait(false);
    }
}
