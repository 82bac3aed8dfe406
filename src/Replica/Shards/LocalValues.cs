using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Finds the values behind stubs in what this node has on disk. The stubs may be of another node, and of an older revision.
/// </summary>
internal static class LocalValues
{
    /// <summary>Searches rows, cache, change log and, on the hub, the kept rows. Throws <see cref="StorageException"/>.</summary>
    /// <returns>The numbers of the values whose row has the revision of the stub and other bytes.</returns>
    public static List<int> Find(NodeStore store, View view, ValueFetch fetch, bool isHub = false)
    {
        var differing = new List<int>();
        for (var i = 0; i < fetch.Wanted.Count; i++)
        {
            var (key, revision, stub) = fetch.Wanted[i];
            using var row = view.Get(fetch.Keyspace, key.Span);
            if (row.Found && !TryTake(fetch, i, row.Row) && row.Row.Revision == revision && row.Row.Stub != stub)
            {
                differing.Add(i);
            }
        }

        if (view.Progress.HasStubs)
        {
            FindInCache(store, fetch);
        }

        // A node that is ahead of the caller has replaced the row, and has the older value in its change log.
        FindInLog(view, fetch);

        // The record of a value can be older than the log. If the log has the change that replaced it, the hub keeps it for undo.
        foreach (var i in isHub ? fetch.Missing() : [])
        {
            using var kept = KeptRows.Get(view, fetch.Keyspace, fetch.Wanted[i].Key.Span);
            if (kept.Found)
            {
                TryTake(fetch, i, kept.Row);
            }
        }

        return differing;
    }

    private static bool TryTake(ValueFetch fetch, int number, in DataRow row) =>
        !row.IsStub && row.ValueLength == fetch.Wanted[number].Stub.Length && fetch.TryTake(number, row.Value.ToArray(), ValueSource.Owner);

    public static void FindInCache(NodeStore store, ValueFetch fetch)
    {
        foreach (var i in fetch.Missing())
        {
            if (store.Cache.Find(fetch.Keyspace, fetch.Wanted[i].Key.Span, fetch.Wanted[i].Stub) is { } cached)
            {
                fetch.TryTake(i, cached, ValueSource.Cache);
            }
        }
    }

    /// <summary>A corrupted record is left to the scrub: another source may have the value.</summary>
    public static void FindInLog(View view, ValueFetch fetch)
    {
        if (!fetch.HasMissing)
        {
            return;
        }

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
}
