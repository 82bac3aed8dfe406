using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>One query, with the rights of its sender: reads the rows of one revision, and their changes.</summary>
internal sealed class ConsulReader(IQuicksilverClient client, string name, ConsulQuery query, ReadOptions read, TimeProvider time)
{
    /// <summary>Longest time for the pages of a list to be brought to one revision.</summary>
    private static readonly TimeSpan MaxCatchUp = TimeSpan.FromSeconds(10);

    private const int MaxAttempts = 3;

    private readonly IKeyspace _keyspace = client.Keyspace(name);

    /// <summary>The current position. Throws if the caller may not make the query.</summary>
    public async Task<LogPosition> ProbeAsync(ConsulScope scope, CancellationToken cancellation)
    {
        var options = OptionsOf(scope.Probe) with { PageSize = 1 };
        return (await _keyspace.ScanKeysPageAsync(options, default, cancellation).ConfigureAwait(false)).Position;
    }

    public async Task<KeyspaceInfo?> FindKeyspaceAsync(CancellationToken cancellation) =>
        await client.Catalog.FindAsync(name, read, cancellation).ConfigureAwait(false);

    /// <summary>Fills <paramref name="rows"/>, and returns the position that all of them are from.</summary>
    public async Task<LogPosition> ReadAsync(ConsulScope scope, ConsulRows rows, CancellationToken cancellation)
    {
        if (scope.Prefixes.Count == 0)
        {
            return await ProbeAsync(scope, cancellation).ConfigureAwait(false);
        }

        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            rows.Clear();
            if (await TryReadAsync(scope, rows, cancellation).ConfigureAwait(false) is { } position)
            {
                await rows.LoadAsync(cancellation).ConfigureAwait(false);
                return position;
            }
        }

        throw ChangedMeanwhile();
    }

    /// <summary>Null if the watch does not deliver the changes between the pages, such as those of a large bulk transaction.</summary>
    private async Task<LogPosition?> TryReadAsync(ConsulScope scope, ConsulRows rows, CancellationToken cancellation)
    {
        LogPosition? first = null;
        var last = LogPosition.None;
        foreach (var prefix in scope.Prefixes)
        {
            var cursor = ReadOnlyMemory<byte>.Empty;
            do
            {
                var page = await ReadPageAsync(OptionsOf(prefix), cursor, cancellation).ConfigureAwait(false);
                foreach (var (key, entry) in page.Rows)
                {
                    rows.Put(key, entry);
                }

                (cursor, last) = (page.Cursor, page.Position);
                first ??= last;
            }
            while (!cursor.IsEmpty);
        }

        return first == last ? last : await CatchUpAsync(scope, rows, first!.Value, last, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Also for one key: a get does not return its position. The range then ends behind that key, so that no other value is fetched.
    /// </summary>
    private ScanOptions OptionsOf(Key prefix)
    {
        byte[] end = query.IsList || query.Path.Length >= Limits.MaxKeyBytes ? [] : [.. query.Path, 0];
        return new()
        {
            Prefix = prefix.Memory, End = end, PageSize = query.IsList ? Limits.MaxScanRows : 1, Read = read, AcceptsMixedPages = true,
        };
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
    private async Task<LogPosition?> CatchUpAsync(
        ConsulScope scope, ConsulRows rows, LogPosition first, LogPosition last, CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(MaxCatchUp, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            if (last.Covers(first) && await FindKeyspaceAsync(stop.Token).ConfigureAwait(false) is { } keyspace
                && keyspace.CreatedAt <= first.Revision)
            {
                await foreach (var told in WatchAsync(scope, keyspace, first, stop.Token).ConfigureAwait(false))
                {
                    if (told is WatchEvent.TooOld)
                    {
                        return null;
                    }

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

        throw ChangedMeanwhile();
    }

    private static QuicksilverException ChangedMeanwhile() => new(
        QuicksilverErrorCode.Unavailable, "The keys changed while they were read, and this node cannot apply these changes. Try again.");

    /// <summary>Unlike other watches, it throws its first error and does not retry.</summary>
    public async IAsyncEnumerable<WatchEvent> WatchAsync(
        ConsulScope scope, KeyspaceInfo keyspace, LogPosition after, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        QuicksilverException? trouble = null;
        var options = new WatchOptions
        {
            Prefixes = scope.Prefixes, From = new(client.Session!.Value.Cluster, keyspace.Id, after), WithLargeValues = false,
            PassesLoads = true,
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
