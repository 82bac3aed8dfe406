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

    public ValueResolver(NodeStore store, IValueSources sources, TimeProvider time)
    {
        (Store, _sources, Time) = (store, sources, time);
        _owners = new(store.Options.Node, sources, Counts, time);
        Upstream = new(sources, Counts);
    }

    public NodeStore Store { get; }

    public TimeProvider Time { get; }

    public ValueCounts Counts { get; } = new();

    public UpstreamValues Upstream { get; }

    /// <summary>How long a read waits for the revision of a source that has a newer value.</summary>
    public TimeSpan CatchUpLimit { get; init; } = TimeSpan.FromSeconds(2);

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

        if (Array.IndexOf(fetch.Values, null) >= 0)
        {
            using (var view = Store.AcquireView())
            {
                FindInLog(view, fetch);
            }

            await Upstream.FetchAsync(fetch).ConfigureAwait(false);
        }
    }

    /// <summary>A corrupted record is left to the scrub: another source may have the value.</summary>
    public static void FindInLog(View view, ValueFetch fetch)
    {
        var values = (byte[]?[])fetch.Values.Clone();
        try
        {
            LoggedValues.Find(view, fetch.Keyspace, fetch.Wanted, values);
        }
        catch (StorageException)
        {
            // Those that were found before it count.
        }

        foreach (var i in fetch.Missing().Where(i => values[i] is not null))
        {
            fetch.TryTake(i, values[i]!, ValueSource.Log);
        }
    }

    /// <summary>If a source lacked a value because it is ahead, waits for its revision: the newer value is in the own change log then.</summary>
    public async Task CatchUpAsync(ValueFetch fetch, CancellationToken cancellation)
    {
        if (fetch.Ahead > Store.Progress.Position.Revision && Array.IndexOf(fetch.Values, null) >= 0)
        {
            _sources.OnBehind();
            await Store.Waiters.WaitAsync(fetch.Ahead, CatchUpLimit, Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>A value has come for a read.</summary>
    public void OnValue(ValueFetch fetch, int number, ValueSource source)
    {
        Counts.Add(source);
        Cache(fetch, number, source);
    }

    /// <summary>As <see cref="OnValue"/>, for a scan: what is read once must not push out what is read often.</summary>
    public void OnScannedValue(ValueFetch fetch, int number, ValueSource source) => Counts.Add(source);

    public void Cache(ValueFetch fetch, int number, ValueSource source) => Store.Cache.Put(fetch.Keyspace, fetch.Wanted[number].Key.Span, fetch.Values[number]);
}
