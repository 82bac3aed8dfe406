using System.Text;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// What a node that is low on disk asks the hub, through its upstream: the shard table that it cannot apply, and which of its
/// values the hub still has. For the thread of the <see cref="ShardMover"/>.
/// </summary>
/// <param name="upstream">Null while the link is down.</param>
internal sealed class EarlyShards(NodeStore store, Func<INodeCalls?> upstream, TimeProvider time)
{
    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(10);

    /// <summary>Of the hub: the upstream may be low on disk too.</summary>
    private ReadRequirement Newest => new(ReadConsistency.Linearizable, store.Progress.Cluster, default, false);

    /// <summary>
    /// Makes the store follow the hub's table if that is ahead of it and frees space. Throws <see cref="StorageException"/>.
    /// </summary>
    public async Task AskForTableAsync(CancellationToken cancellation)
    {
        if (store.Options.Region is not { } region || store.Progress.Cluster.IsNone
            || !store.Progress.Subscription.Includes(ShardTable.Keyspace))
        {
            return;
        }

        if (await AskAsync((node, stop) => ReadTableAsync(node, region, stop), cancellation).ConfigureAwait(false) is { } row)
        {
            // A move that only begins frees nothing, and would wait for this node for ever if it is an owner. So at the first
            // sharding the next layout counts at once: its owners are full copies, and keep their shards under both.
            var table = row.Table is { Current.ShardCount: 0, Next: { } next } ? new(next) : row.Table;
            store.Shards.FollowEarly(store, row.At, table);
        }
    }

    /// <param name="At">Of the row, or of the answer if there is none.</param>
    private sealed record TableRow(LogPosition At, ShardTable Table);

    private async Task<TableRow?> ReadTableAsync(INodeCalls node, RegionName region, CancellationToken cancellation)
    {
        if (await node.ResolveAsync(ShardTable.Keyspace, Newest, cancellation).ConfigureAwait(false) is not { Keyspace: { } keyspace })
        {
            return null;
        }

        var request = new GetManyRequest(Newest, ReadBlocks.PackKeys([Key.From(Encoding.ASCII.GetBytes(region.Value))]));
        var answer = await node.GetManyAsync(new(keyspace.Id, 0), request, cancellation).ConfigureAwait(false);
        var reader = new ByteReader(answer.Rows.Span);
        if (!IsOwn(answer.Status, answer.Context) || reader.ReadCount(1, "the number of rows") != 1)
        {
            return null;
        }

        if (ReadBlocks.ReadRow(ref reader, out var row) != RowState.Found)
        {
            return new(answer.Context.Position, ShardTable.None);
        }

        return ShardTable.TryParse(row.Value, out var table, out _)
            ? new(answer.Context.Position with { Revision = row.Revision }, table)
            : null;
    }

    /// <summary>
    /// Those of some rows that the hub has at the same revision; null if it does not answer. The others were replaced or
    /// deleted since, so their owners may not have them any more.
    /// </summary>
    /// <param name="rows">At least one, in the order of their keys.</param>
    public Task<List<WantedValue>?> ConfirmAsync(KeyspaceId keyspace, List<WantedValue> rows, CancellationToken cancellation) =>
        AskAsync((node, stop) => ConfirmAsync(node, keyspace, rows, stop), cancellation);

    private async Task<List<WantedValue>?> ConfirmAsync(
        INodeCalls node, KeyspaceId keyspace, List<WantedValue> rows, CancellationToken cancellation)
    {
        // Keys only, so that no value crosses the WAN. The end of a scan is exclusive.
        var revisions = new Dictionary<Key, Revision>();
        byte[] end = rows[^1].Key.Span.Length < Limits.MaxKeyBytes ? [.. rows[^1].Key.Span, 0] : [.. rows[^1].Key.Span];
        var request = new ScanRequest(Newest, default, new(rows[0].Key.Span.ToArray()), new(end), Limits.MaxScanRows, default)
        {
            Flags = ScanFlags.KeysOnly,
        };
        var wanted = rows.Select(row => row.Key).ToHashSet();
        for (var more = true; more; more = request.Cursor.Length > 0)
        {
            var page = await node.ScanAsync(keyspace, request, cancellation).ConfigureAwait(false);
            if (!IsOwn(page.Status, page.Context))
            {
                // The gets find out why.
                break;
            }

            AddScanned(page.Rows, wanted, revisions);
            request = request with { Cursor = page.Cursor };
        }

        // Rows that were deleted, and parts of large values, which no scan shows.
        foreach (var keys in rows.Select(row => row.Key).Where(key => !revisions.ContainsKey(key)).Chunk(Limits.MaxKeysPerRead).ToList())
        {
            var get = new GetManyRequest(Newest, ReadBlocks.PackKeys(keys));
            var answer = await node.GetManyAsync(new(keyspace, 0), get, cancellation).ConfigureAwait(false);
            if (answer.Status == ReadStatus.KeyspaceNotFound)
            {
                return [];
            }

            if (!IsOwn(answer.Status, answer.Context))
            {
                return null;
            }

            AddRead(answer.Rows, keys, revisions);
        }

        return rows.FindAll(row => revisions.GetValueOrDefault(row.Key) == row.Revision);
    }

    private static void AddScanned(Payload rows, HashSet<Key> wanted, Dictionary<Key, Revision> revisions)
    {
        var reader = new ByteReader(rows.Span);
        for (var left = reader.ReadCount(Limits.MaxScanRows, "the number of rows"); left > 0; left--)
        {
            var key = Key.From(ReadBlocks.ReadScanned(ref reader, out var row));
            if (wanted.Contains(key))
            {
                revisions[key] = row.Revision;
            }
        }
    }

    private static void AddRead(Payload rows, Key[] keys, Dictionary<Key, Revision> revisions)
    {
        var reader = new ByteReader(rows.Span);
        foreach (var key in keys.Take(reader.ReadCount(keys.Length, "the number of rows")))
        {
            if (ReadBlocks.ReadRow(ref reader, out var row) == RowState.Found)
            {
                revisions[key] = row.Revision;
            }
        }
    }

    /// <summary>A revision names a row only within one history.</summary>
    private bool IsOwn(ReadStatus status, AnswerContext context) =>
        status == ReadStatus.Ok && context.Position.History == store.Progress.Position.History && !store.Fence.IsReplaced;

    private async Task<T?> AskAsync<T>(Func<INodeCalls, CancellationToken, Task<T?>> ask, CancellationToken cancellation)
        where T : class
    {
        if (upstream() is not { } node)
        {
            return null;
        }

        using var limit = new CancellationTokenSource(CallLimit, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            return await ask(node, ended.Token).WaitAsync(ended.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // Nothing is dropped without an answer, and the question is repeated.
            return null;
        }
    }
}
