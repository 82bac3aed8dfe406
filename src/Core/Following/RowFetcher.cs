using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Fetches what takes a follower more than one request: a load, large values, and the difference to another copy.</summary>
internal sealed class RowFetcher(WatchRequests requests, IFollowedRows rows, CancellationToken stop)
{
    /// <summary>Gives the rows all pages of a copy. Returns the revisions of the oldest and the newest page.</summary>
    public async Task<(Revision Oldest, Revision Newest)> LoadAsync(WatchCursor head)
    {
        var (oldest, newest) = (head.Position.Revision, head);
        var parser = new PageParser(rows, page => CompleteAsync(page, newest), stop);
        for (var i = 0; i < requests.Prefixes.Count; i++)
        {
            for (var scan = ScanAsync(i, default, newest); scan is not null;)
            {
                var page = await scan.ConfigureAwait(false);
                newest = page.Status == ReadStatus.Ok ? head with { Position = page.Context.Position } : throw requests.ErrorOf(page);
                oldest = page.ReadAt != Revision.None && page.ReadAt < oldest ? page.ReadAt : oldest;
                requests.Client.SessionState.Learn(page.Context, newest.Position);

                // The node sends the next page while this process parses.
                scan = page.Cursor.Length > 0 ? ScanAsync(i, page.Cursor, newest) : null;
                await parser.AddAsync(page.Rows.Memory, page.RawLength).ConfigureAwait(false);
            }
        }

        await parser.CompleteAsync().ConfigureAwait(false);
        return (oldest, newest.Position.Revision);
    }

    private Task<ScanAnswer> ScanAsync(int prefix, Payload after, WatchCursor least)
    {
        // A node in this process would compress the page for nobody.
        var scan = requests.ScanAsync(requests.Prefixes[prefix], after, least, stop, isShared: requests.Client.IsRemote);
        scan.ObserveException();
        return scan;
    }

    /// <summary>Returns the block with its large values. Throws if one of them is no longer retained.</summary>
    /// <param name="seenAt">A position at which the node had the rows of the block.</param>
    public async Task<RowBlock> CompleteAsync(RowBlock block, WatchCursor seenAt)
    {
        var changes = ChangesOf(block, seenAt.Position);

        // The values are in memory twice while they are copied into the block.
        rows.Reserve(2 * changes.Sum(change => (change as Change.Put)?.Entry.Length ?? 0L));
        return await requests.LoadValuesAsync(changes, seenAt, stop).ConfigureAwait(false) switch
        {
            null => RowBlock.Of(changes, block.IsPage),
            WatchEvent.KeyspaceDeleted => throw ReadErrorMapper.ToException(ReadStatus.KeyspaceDeleted, default, null, requests.Keyspace.Name.Value),
            _ => throw ReadErrorMapper.ToException(ReadStatus.TooOld, default, null, requests.Keyspace.Name.Value),
        };
    }

    private List<Change> ChangesOf(RowBlock block, LogPosition seenAt)
    {
        var changes = new List<Change>();
        for (var reader = block.Read(); reader.Next();)
        {
            var key = Key.From(reader.Key);
            changes.Add(reader.State switch
            {
                RowState.Found => new Change.Put(key, requests.Keyspace.ToEntry(key, reader.Row, seenAt)),
                RowState.PrefixDeleted => new Change.PrefixDeleted(key),
                _ => new Change.Deleted(key),
            });
        }

        return changes;
    }

    /// <summary>The changes that turn the rows into those of another copy. Null if the follower must load that copy instead.</summary>
    public async Task<(RowBlock Changes, WatchCursor Cursor, AnswerContext Context)?> FindDifferenceAsync(WatchMoved moved)
    {
        var difference = new CopyDifference(requests with { IsPinned = true }, withLargeValues: true, CopyDifference.MaxBytesInApplication, stop);
        if (await difference.FindAsync(moved, everything: null).ConfigureAwait(false) is not { } move)
        {
            return null;
        }

        requests.Client.SessionState.Learn(difference.Context, move.Cursor.Position);
        await requests.OnRead(move.Cursor.Keyspace, difference.Context).ConfigureAwait(false);
        return (RowBlock.Of(move.ChangesOf()), move.Cursor, difference.Context);
    }
}
