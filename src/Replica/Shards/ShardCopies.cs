using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Answers the fetches of other nodes from the copies of shards on this node. Safe for concurrent use.</summary>
internal sealed class ShardCopies(ValueResolver resolver, ShardMover mover, IValueSources sources)
{
    private NodeStore Store => resolver.Store;

    /// <summary>
    /// Supplies what matches the caller's stubs, whatever the table here says: the two nodes may have different versions of it.
    /// Throws <see cref="MalformedDataException"/> for the request, and <see cref="StorageException"/>.
    /// </summary>
    public async ValueTask<FetchAnswer> FetchAsync(ShardId shard, FetchRequest request)
    {
        var wanted = FetchBlocks.ReadWanted(request.Wanted);
        ValueFetch fetch;
        ShardTable table;
        LogPosition position;
        using (var view = Store.AcquireView())
        {
            (table, position) = (Store.Shards.Of(view).Table, view.Position);
            fetch = new(shard.Keyspace, wanted, request.Position) { OnValue = table.Current.IsCacheOnly ? CacheFetched : null };
            FindInRows(view, fetch);

            // An owner that is ahead of the caller has replaced the row, and has the older value in its change log.
            if (Array.IndexOf(fetch.Values, null) >= 0)
            {
                ValueResolver.FindInLog(view, fetch);
            }
        }

        if (table.Current.IsCacheOnly)
        {
            await resolver.Upstream.FetchAsync(fetch).ConfigureAwait(false);
        }

        if (Array.IndexOf(fetch.Values, null) >= 0 && request.Position.History == position.History && request.Position.Revision > position.Revision)
        {
            sources.OnBehind();
        }

        return new(position, FetchBlocks.PackValues(fetch.Values), StateOf(table, shard.Number));
    }

    private void CacheFetched(ValueFetch fetch, int number, ValueSource source)
    {
        if (source is ValueSource.Log or ValueSource.Upstream)
        {
            resolver.Cache(fetch, number, source);
        }
    }

    private void FindInRows(View view, ValueFetch fetch)
    {
        for (var i = 0; i < fetch.Wanted.Count; i++)
        {
            var (key, revision, stub) = fetch.Wanted[i];
            using var row = view.Get(fetch.Keyspace, key.Span);
            if (row.Found && !row.Row.IsStub && row.Row.ValueLength == stub.Length && fetch.TryTake(i, row.Row.Value.ToArray(), ValueSource.Owner))
            {
                continue;
            }

            if (row.Found && row.Row.Revision == revision && view.Position.History == fetch.Position.History && row.Row.Stub != stub)
            {
                resolver.Counts.AddMismatch();
            }

            if (view.Progress.HasStubs && Store.Cache.Find(fetch.Keyspace, key.Span, stub) is { } cached)
            {
                fetch.TryTake(i, cached, ValueSource.Cache);
            }
        }
    }

    private CopyState StateOf(ShardTable table, int shard)
    {
        var (isOwner, staysOwner) = (Owns(table.Current), Owns(table.Next ?? table.Current));
        return !isOwner && !staysOwner ? CopyState.None
            : !mover.IsComplete(isOwner ? table.Current : table.Next!, shard) ? CopyState.Filling
            : staysOwner ? CopyState.Complete : CopyState.Leaving;

        bool Owns(ShardLayout layout) => shard < layout.ShardCount && layout.Owners[shard].Contains(Store.Options.Node);
    }
}
