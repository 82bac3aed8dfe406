using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Finds the values behind stubs: at the owners, in the node's own change log, at the upstream. Safe for concurrent use.
/// Invariant: the local View decides every answer. Others only supply bytes, which count if they match its stub (docs/internals/design/shards.md).
/// </summary>
internal sealed class ValueResolver
{
    private readonly IValueSources _sources;
    private readonly OwnerCalls _owners;

    // Invariant: no fetch waits in a circle. A read of this node may wait for an owner that waits for its upstream, which can be this node.
    // So a fetch for a downstream never joins such a read. It waits only for what owners have themselves, and for the next upstream.
    private readonly SharedFetches _forReads;
    private readonly SharedFetches _forDownstreams;

    public ValueResolver(NodeStore store, IValueSources sources, TimeProvider time)
    {
        (Store, _sources, Time) = (store, sources, time);
        _owners = new(store.Options.Node, sources, Counts, time);
        (_forReads, _forDownstreams) = (new(FetchUncachedAsync), new(FetchUncachedAsync));
        Upstream = new(sources, Counts, time);
        Admission = new(store);
    }

    public NodeStore Store { get; }

    public TimeProvider Time { get; }

    public ValueCounts Counts { get; } = new();

    public UpstreamValues Upstream { get; }

    public CacheAdmission Admission { get; }

    /// <summary>How long a read waits for the revision of a source that has a newer value.</summary>
    public TimeSpan CatchUpLimit { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>As <see cref="FetchAsync"/>, but a value that is in flight is not fetched again.</summary>
    public Task FetchSharedAsync(ValueFetch fetch) => (fetch.IsForDownstream ? _forDownstreams : _forReads).FetchAsync(fetch);

    private Task FetchUncachedAsync(ValueFetch fetch)
    {
        // Another fetch may have ended since the caller missed the cache.
        if (Store.Progress.HasStubs)
        {
            LocalValues.FindInCache(Store, fetch);
        }

        return FetchAsync(fetch);
    }

    /// <summary>Fetches what is missing, as far as any source has it. Takes a few seconds at most.</summary>
    public async Task FetchAsync(ValueFetch fetch)
    {
        ShardTable table;
        using (var view = Store.AcquireView())
        {
            table = Store.Shards.Of(view).Table;
        }

        // The next owners have values too, and all of them if the others have seen the end of the move before this node.
        foreach (var layout in new[] { table.Current, table.Next })
        {
            if (layout is { ShardCount: > 0 })
            {
                await _owners.FetchAsync(fetch, layout).ConfigureAwait(false);
            }
        }

        if (fetch.HasMissing)
        {
            using (var view = Store.AcquireView())
            {
                LocalValues.FindInLog(view, fetch);
            }

            await Upstream.FetchAsync(fetch).ConfigureAwait(false);
        }
    }

    /// <summary>If a source lacked a value because it is ahead, waits for its revision: the newer value is in the own change log then.</summary>
    public async Task CatchUpAsync(ValueFetch fetch, CancellationToken cancellation)
    {
        // A node that is low on disk does not apply that revision.
        if (fetch.Ahead > Store.Progress.Position.Revision && fetch.HasMissing && Store.Disk.Room == DiskRoom.Enough)
        {
            _sources.OnBehind();
            fetch.IsWorthRetry = true;
            await Store.Waiters.WaitAsync(fetch.Ahead, CatchUpLimit, Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>A value has come for a read of this node.</summary>
    public void OnValue(ValueFetch fetch, int number, ValueSource source)
    {
        Counts.Add(source);
        Cache(fetch, number, source);
    }

    /// <summary>
    /// A value has been found for another node. The cache has one value for each key, so an older one must not replace that of
    /// the stub here.
    /// </summary>
    public void OnSupplied(ValueFetch fetch, int number, ValueSource source)
    {
        if (!fetch.FillsCache || source == ValueSource.Cache)
        {
            return;
        }

        using var view = Store.AcquireView();
        using var row = view.GetOnce(fetch.Keyspace, fetch.Wanted[number].Key.Span);
        if (row.Found && row.Row.IsStub && row.Row.Stub == fetch.Wanted[number].Stub)
        {
            Cache(fetch, number, source);
        }
    }

    private void Cache(ValueFetch fetch, int number, ValueSource source)
    {
        if (fetch.FillsCache && source != ValueSource.Cache)
        {
            Store.Cache.Put(fetch.Keyspace, fetch.Wanted[number].Key.Span, fetch.Values[number]);
        }
    }
}
