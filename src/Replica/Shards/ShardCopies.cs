using Quicksilver.Cluster;
using Quicksilver.Core;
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
            fetch = new(shard.Keyspace, wanted, request.Position)
            {
                FillsCache = !request.IsBulk, OnValue = table.Current.IsCacheOnly ? resolver.OnSupplied : null,
            };
            var differing = LocalValues.Find(Store, view, fetch);
            resolver.Counts.AddMismatch(position.History == request.Position.History ? differing.Count : 0);
        }

        if (table.Current.IsCacheOnly && !request.IsLocal)
        {
            await resolver.Upstream.FetchAsync(fetch).ConfigureAwait(false);
        }

        if (fetch.HasMissing && request.Position.History == position.History && request.Position.Revision > position.Revision)
        {
            sources.OnBehind();
        }

        return new(position, FetchBlocks.PackValues(fetch.Values), StateOf(table, shard.Number));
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
