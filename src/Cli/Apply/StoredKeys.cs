using System.Security.Cryptography;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>The keys of one revision that a run is about: those of its files, and those of its owner.</summary>
/// <param name="At">Cluster, keyspace, history and revision.</param>
/// <param name="Entries">Without large values.</param>
internal sealed record StoredKeys(WatchCursor At, Dictionary<Key, Entry> Entries)
{
    private readonly Dictionary<Key, string> _largeHashes = [];

    public Inventory Inventory { get; init; } = new([]);

    /// <summary>True if the prefix has no key of any owner.</summary>
    public bool IsPrefixEmpty { get; private init; }

    /// <summary>Of a key of the owner that is not as in the files.</summary>
    public string HashOf(Key key) => Entries[key] is { IsLeftOut: false } entry ? ApplyMark.HashOf(entry.Value.Span) : _largeHashes[key];

    /// <param name="reading">The keys of the files; null for bad input. Until it ends, only keys of the owner are loaded.</param>
    public static async Task<StoredKeys> LoadAsync(
        Invocation run, ApplyRequest request, InventoryStore store, Task<DesiredKeys?> reading, CancellationToken cancellation)
    {
        var (keyspace, prefix) = (run.Client.Keyspace(request.Keyspace), Encoding.UTF8.GetBytes(request.Input.Into));

        // A read barrier for the session: a region that lags would hide drift, or report that there is nothing to do.
        var hasKeys = await keyspace.ScanKeysAsync(new() { Prefix = prefix, PageSize = 1, Read = ReadOptions.Linearizable }, cancellation)
            .AnyAsync(cancellation);

        var inventory = await store.ReadAsync(cancellation);
        bool IsOwned(Entry entry) => ApplyMark.Read(entry.Metadata.Span)?.Owner == request.Owner;
        async ValueTask<bool> IsWantedAsync(Change.Put put) =>
            IsOwned(put.Entry) || inventory.Has(put.Key) || (await reading)?.Names(put.Key) == true;
        var stored = await WatchAsync(run, keyspace, prefix, IsWantedAsync, cancellation)
            with { Inventory = inventory, IsPrefixEmpty = !hasKeys };
        var desired = await reading ?? throw new OperationCanceledException();
        foreach (var (key, entry) in stored.Entries)
        {
            if (entry.IsLeftOut && IsOwned(entry) && !(desired.Values.TryGetValue(key, out var value) && entry.HasValue(value)))
            {
                await using var stream = entry.OpenRead();
                stored._largeHashes[key] = Convert.ToHexStringLower(await SHA256.HashDataAsync(stream, cancellation));
            }
        }

        return stored;
    }

    private static async Task<StoredKeys> WatchAsync(
        Invocation run, IKeyspace keyspace, byte[] prefix, Func<Change.Put, ValueTask<bool>> isWanted, CancellationToken cancellation)
    {
        // A watch retries without end, so each of its pages gets the time of one operation.
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(run.Deadline);
        var entries = new Dictionary<Key, Entry>();
        try
        {
            var options = new WatchOptions { Prefix = prefix, WithInitialState = true, WithLargeValues = false, PassesLoads = true };
            await foreach (var next in keyspace.WatchAsync(options, timeout.Token))
            {
                timeout.CancelAfter(Timeout.InfiniteTimeSpan);
                if (next is WatchEvent.Loaded)
                {
                    return new(next.Cursor, entries);
                }

                foreach (var change in (next as WatchEvent.Loading)?.Changes ?? [])
                {
                    Take(entries, change, change is Change.Put put && await isWanted(put));
                }

                timeout.CancelAfter(run.Deadline);
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable,
                $"The node stopped answering while keyspace '{keyspace.Name}' was read. Nothing was changed.");
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.TooOld,
            $"Keyspace '{keyspace.Name}' was deleted, or its log truncated, while it was read. Run the command again.");
    }

    private static void Take(Dictionary<Key, Entry> entries, Change change, bool isWanted)
    {
        switch (change)
        {
            case Change.Put put when isWanted:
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
