using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>The keys of one revision that a run is about: those of its files, and those with the mark of its owner.</summary>
/// <param name="At">Cluster, keyspace, history and revision.</param>
/// <param name="Entries">Without large values.</param>
internal sealed record StoredKeys(WatchCursor At, Dictionary<Key, Entry> Entries)
{
    private readonly Dictionary<Key, string> _largeHashes = [];

    /// <summary>Of a key of the owner that is not as in the files.</summary>
    public string HashOf(Key key) => Entries[key] is { IsLeftOut: false } entry ? ApplyMark.HashOf(entry.Value.Span) : _largeHashes[key];

    public static async Task<StoredKeys> LoadAsync(
        Invocation run, IKeyspace keyspace, byte[] prefix, string owner, Dictionary<Key, byte[]> desired)
    {
        // A read barrier for the session: a region that lags would hide drift, or report that there is nothing to do.
        await keyspace.ScanKeysAsync(new() { Prefix = prefix, PageSize = 1, Read = ReadOptions.Linearizable }).AnyAsync(run.Cancellation);

        bool IsOwned(Entry entry) => ApplyMark.Read(entry.Metadata.Span)?.Owner == owner;
        var stored = await WatchAsync(run, keyspace, prefix, put => desired.ContainsKey(put.Key) || IsOwned(put.Entry));
        foreach (var (key, entry) in stored.Entries)
        {
            if (entry.IsLeftOut && IsOwned(entry) && !(desired.TryGetValue(key, out var value) && entry.HasValue(value)))
            {
                await using var stream = entry.OpenRead();
                stored._largeHashes[key] = Convert.ToHexStringLower(await SHA256.HashDataAsync(stream, run.Cancellation));
            }
        }

        return stored;
    }

    private static async Task<StoredKeys> WatchAsync(Invocation run, IKeyspace keyspace, byte[] prefix, Func<Change.Put, bool> isWanted)
    {
        // A watch retries without end, so each of its pages gets the time of one operation.
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        timeout.CancelAfter(run.Deadline);
        var entries = new Dictionary<Key, Entry>();
        try
        {
            var options = new WatchOptions { Prefix = prefix, WithInitialState = true, WithLargeValues = false };
            await foreach (var next in keyspace.WatchAsync(options, timeout.Token))
            {
                timeout.CancelAfter(run.Deadline);
                if (next is WatchEvent.Loaded)
                {
                    return new(next.Cursor, entries);
                }

                foreach (var change in (next as WatchEvent.Loading)?.Changes ?? [])
                {
                    Take(entries, change, isWanted);
                }
            }
        }
        catch (OperationCanceledException) when (!run.Cancellation.IsCancellationRequested)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable,
                $"The node stopped answering while keyspace '{keyspace.Name}' was read. Nothing was changed.");
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.TooOld,
            $"Keyspace '{keyspace.Name}' was deleted, or its log truncated, while it was read. Run the command again.");
    }

    private static void Take(Dictionary<Key, Entry> entries, Change change, Func<Change.Put, bool> isWanted)
    {
        switch (change)
        {
            case Change.Put put when isWanted(put):
                entries[put.Key] = put.Entry;
                break;
            case Change.Put put:
                entries.Remove(put.Key);
                break;
            case Change.Deleted deleted:
                entries.Remove(deleted.Key);
                break;
            case Change.PrefixDeleted deleted:
                entries.Keys.Where(key => key.Span.StartsWith(deleted.Prefix.Span)).ToList().ForEach(key => entries.Remove(key));
                break;
        }
    }
}
