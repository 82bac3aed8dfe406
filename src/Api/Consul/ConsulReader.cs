using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>One query, with the rights of its sender: waits for a change, and reads the rows of one revision.</summary>
internal sealed class ConsulReader(IQuicksilverClient client, string name, ConsulQuery query, ReadOptions read, TimeProvider time)
{
    /// <summary>Longest time for the pages of a list to be brought to one revision.</summary>
    private static readonly TimeSpan MaxCatchUp = TimeSpan.FromSeconds(10);

    private readonly IKeyspace _keyspace = client.Keyspace(name);

    /// <summary>
    /// Waits until the answer may differ from that at <paramref name="seen"/>. Returns false if nothing changed before <paramref name="over"/>. If the change log
    /// cannot tell, because it is truncated or of another history, it returns true at once.
    /// </summary>
    public async Task<bool> WaitAsync(ConsulIndex seen, CancellationToken over, CancellationToken cancellation)
    {
        // A caller without the right is refused before it waits.
        var now = (await _keyspace.ScanKeysPageAsync(new() { Prefix = query.Path, PageSize = 1, Read = read }, default, cancellation).ConfigureAwait(false)).Position;
        if (seen.IsBeyondAll)
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, time, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }

        // The log of a keyspace that was created again does not have the deletion of the old keys.
        var keyspace = await client.Catalog.FindAsync(name, read, cancellation).ConfigureAwait(false);
        if (!seen.IsOf(now.History) || keyspace is null || keyspace.CreatedAt > seen.Revision)
        {
            return true;
        }

        try
        {
            await foreach (var told in WatchAsync(keyspace, now with { Revision = seen.Revision }, over).ConfigureAwait(false))
            {
                if (told is WatchEvent.Changed changed ? changed.Changes.Any(query.IsAffectedBy) : told is not WatchEvent.Progress)
                {
                    break;
                }
            }
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            return false;
        }
        catch (QuicksilverException e) when (e.Code != QuicksilverErrorCode.Overloaded)
        {
            // The hub was restored, or only an unreachable hub has that part of the log. If the cause stops reads too, the read reports it.
        }

        return true;
    }

    /// <summary>Fills <paramref name="rows"/>, and returns the position that all of them are from.</summary>
    public async Task<LogPosition> ReadAsync(ConsulRows rows, CancellationToken cancellation)
    {
        // Also for one key: a get does not return its position. The range then ends behind that key, so that no other value is fetched.
        byte[] end = query.IsList || query.Path.Length >= Limits.MaxKeyBytes ? [] : [.. query.Path, 0];
        var options = new ScanOptions { Prefix = query.Path, End = end, PageSize = query.IsList ? Limits.MaxScanRows : 1, Read = read };
        LogPosition? first = null;
        var (cursor, last, isComplete) = (ReadOnlyMemory<byte>.Empty, LogPosition.None, false);
        while (!isComplete)
        {
            var page = await ReadPageAsync(options, cursor, cancellation).ConfigureAwait(false);
            foreach (var (key, entry) in page.Rows)
            {
                rows.Put(key, entry);
            }

            (cursor, last, isComplete) = (page.Cursor, page.Position, page.Cursor.IsEmpty);
            first ??= last;
        }

        var position = first == last ? last : await CatchUpAsync(rows, first!.Value, last, cancellation).ConfigureAwait(false);
        await rows.LoadAsync(cancellation).ConfigureAwait(false);
        return position;
    }

    private async Task<ScanPage<(Key Key, Entry? Entry)>> ReadPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation)
    {
        if (query.IsKeysOnly)
        {
            var keys = await _keyspace.ScanKeysPageAsync(options, cursor, cancellation).ConfigureAwait(false);
            return new([.. keys.Rows.Select(static row => (row.Key, (Entry?)null))], keys.Cursor, keys.Position);
        }

        var page = await _keyspace.ScanPageAsync(options, cursor, cancellation).ConfigureAwait(false);
        return new([.. page.Rows.Select(static row => (row.Key, (Entry?)row.Entry))], page.Cursor, page.Position);
    }

    /// <summary>Applies the changes that were made between the first page and the last, so that the client never sees a part of a transaction.</summary>
    private async Task<LogPosition> CatchUpAsync(ConsulRows rows, LogPosition first, LogPosition last, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(MaxCatchUp, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            if (last.Covers(first) && await client.Catalog.FindAsync(name, read, stop.Token).ConfigureAwait(false) is { } keyspace && keyspace.CreatedAt <= first.Revision)
            {
                await foreach (var told in WatchAsync(keyspace, first, stop.Token).ConfigureAwait(false))
                {
                    foreach (var change in (told as WatchEvent.Changed)?.Changes.Where(query.IsAffectedBy) ?? [])
                    {
                        rows.Apply(change, query.IsKeysOnly);
                    }

                    if (told is WatchEvent.Changed or WatchEvent.Progress && told.Cursor.Position.Covers(last))
                    {
                        return told.Cursor.Position;
                    }
                }
            }
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            // This node lags behind the hub, from which the pages came.
        }

        throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "The keys changed while they were read, and this node does not have all of these changes. Try again.");
    }

    /// <summary>Unlike other watches, it throws its first error and does not retry.</summary>
    private async IAsyncEnumerable<WatchEvent> WatchAsync(KeyspaceInfo keyspace, LogPosition after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        QuicksilverException? trouble = null;
        var options = new WatchOptions
        {
            Prefix = query.Path, From = new(client.Session!.Value.Cluster, keyspace.Id, after), WithLargeValues = false,
            Trouble = problem =>
            {
                trouble = problem;
                stop.Cancel();
            },
        };
        var events = _keyspace.WatchAsync(options, stop.Token).GetAsyncEnumerator(stop.Token);
        await using var closing = events.ConfigureAwait(false);
        while (await NextAsync().ConfigureAwait(false))
        {
            yield return events.Current;
        }

        async ValueTask<bool> NextAsync()
        {
            try
            {
                return await events.MoveNextAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (trouble is not null)
            {
                throw trouble;
            }
        }
    }
}
