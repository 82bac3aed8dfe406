using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds the changes that turn what a watch has delivered of one copy into another copy, for one move. It relies on no phase of a rollout.
/// Invariant: every value in the result is of the new copy. The old one may have a change that this region must not see.
/// </summary>
/// <param name="watch">Pinned requests.</param>
internal sealed class CopyDifference(WatchRequests watch, bool withLargeValues, long maxBytes, CancellationToken cancellation)
{
    /// <summary>The limit for a move in an application. A node has thousands of watches, and permits less.</summary>
    public const long MaxBytesInApplication = 256L << 20;

    /// <summary>What a change takes beside its key and value.</summary>
    private const int OverheadBytes = 64;

    private readonly SortedSet<Key> _deletedPrefixes = [];
    private readonly SortedDictionary<Key, Change> _changes = [];
    private long _bytes;
    private bool _isRefused;

    /// <summary>Of the newest answer. No later one is older.</summary>
    private LogPosition _reached;

    public bool IsTooLarge => _bytes > maxBytes;

    /// <summary>Of the last answer.</summary>
    public AnswerContext Context { get; private set; }

    private bool HasFailed => _isRefused || IsTooLarge;

    /// <summary>Null if the new copy cannot be read, or the event would be too large.</summary>
    /// <param name="everything">Prefixes that cover all keys of the consumer, to replace them if the old copy cannot be read; or null.</param>
    public async Task<WatchEvent?> FindAsync(WatchMoved move, List<Key>? everything)
    {
        _reached = move.To.Position;
        if (!await TryCompareAsync(move.Cursor, move.To).ConfigureAwait(false))
        {
            if (everything is null)
            {
                return null;
            }

            (_bytes, _isRefused) = (0, false);
            _changes.Clear();
            _deletedPrefixes.Clear();
            _deletedPrefixes.UnionWith(everything);
            await foreach (var row in ScanAsync(move.To).ConfigureAwait(false))
            {
                Add(row);
            }
        }

        // As for the initial state: the pages, and then all changes up to the last page, are exactly one revision.
        var cursor = await ReplayAsync(move.To, Add).ConfigureAwait(false);
        Change[] changes = [.. _deletedPrefixes.Select(prefix => new Change.PrefixDeleted(prefix)), .. _changes.Values];
        if (HasFailed || (withLargeValues && await watch.LoadValuesAsync(changes, cursor, cancellation).ConfigureAwait(false) is not null))
        {
            return null;
        }

        return changes.Length == 0 ? new WatchEvent.Progress(cursor) : new WatchEvent.Changed(cursor, cursor.Position.Revision, changes);
    }

    private async Task<bool> TryCompareAsync(WatchCursor from, WatchCursor to)
    {
        // For a key that has changed after the cursor, the old copy no longer tells what the consumer has.
        from = await ReplayAsync(from, change => Add(change is Change.Put put ? new Change.Deleted(put.Key) : change))
            .ConfigureAwait(false);
        var old = ScanAsync(from).GetAsyncEnumerator(cancellation);
        await using var closing = old.ConfigureAwait(false);
        var hasOld = await old.MoveNextAsync().ConfigureAwait(false);
        await foreach (var row in ScanAsync(to).ConfigureAwait(false))
        {
            var isSame = false;
            for (; hasOld && old.Current.Key.CompareTo(row.Key) <= 0; hasOld = await old.MoveNextAsync().ConfigureAwait(false))
            {
                if (old.Current.Key == row.Key)
                {
                    isSame = AreSame(old.Current.Entry, row.Entry);
                }
                else
                {
                    Add(new Change.Deleted(old.Current.Key));
                }
            }

            // A row below a deleted prefix is either missing in the old copy, or was put again.
            if (!isSame || _changes.ContainsKey(row.Key))
            {
                Add(row);
            }
        }

        for (; hasOld; hasOld = await old.MoveNextAsync().ConfigureAwait(false))
        {
            Add(new Change.Deleted(old.Current.Key));
        }

        var hasChanged = false;
        await ReplayAsync(from, _ => hasChanged = true).ConfigureAwait(false);
        return !HasFailed && !hasChanged;
    }

    private static bool AreSame(Entry one, Entry other) =>
        one.Value.Span.SequenceEqual(other.Value.Span) && one.Large?.Reference.Hash == other.Large?.Reference.Hash
        && one.Metadata.Span.SequenceEqual(other.Metadata.Span) && one.ExpiresAt == other.ExpiresAt;

    private void Add(Change change)
    {
        _bytes += OverheadBytes;
        switch (change)
        {
            case Change.Put(var key, var entry):
                _changes[key] = change;
                _bytes += key.Span.Length + entry.Metadata.Length + (withLargeValues ? entry.Length : entry.Value.Length);
                break;
            case Change.Deleted(var key):
                _changes[key] = change;
                _bytes += key.Span.Length;
                break;
            case Change.PrefixDeleted(var prefix):
                _changes.Keys.Where(key => key.Span.StartsWith(prefix.Span)).ToList().ForEach(key => _changes.Remove(key));
                _deletedPrefixes.Add(prefix);
                _bytes += prefix.Span.Length;
                break;
        }
    }

    /// <summary>The watched rows of a copy, in key order.</summary>
    private async IAsyncEnumerable<Change.Put> ScanAsync(WatchCursor copy)
    {
        for (var (i, next) = (0, default(Payload)); i < watch.Prefixes.Count && !HasFailed; i += next.Length == 0 ? 1 : 0)
        {
            var least = copy with { Position = _reached };
            var page = await watch.ScanAsync(watch.Prefixes[i], next, least, cancellation).ConfigureAwait(false);
            if (!Accept(page, page.Context.Position))
            {
                yield break;
            }

            next = page.Cursor;
            foreach (var row in watch.Keyspace.ToPuts(page))
            {
                yield return (Change.Put)row;
            }
        }
    }

    /// <summary>Passes on the changes of a copy after a cursor, at least up to the newest answer. Returns the cursor after them.</summary>
    private async Task<WatchCursor> ReplayAsync(WatchCursor cursor, Action<Change> take)
    {
        for (var wait = TimeSpan.Zero; cursor.Position.Revision < _reached.Revision && !HasFailed;)
        {
            var answer = await watch.AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, wait, cancellation).ConfigureAwait(false);
            if (Accept(answer, answer.To))
            {
                watch.Unpack(answer, cursor).SelectMany(changed => changed.Changes).ToList().ForEach(take);
                wait = answer.To.Revision > cursor.Position.Revision ? TimeSpan.Zero : WatchRequests.LagWait;
                cursor = cursor with { Position = answer.To };
            }
        }

        return cursor;
    }

    private bool Accept(IReadAnswer answer, LogPosition at)
    {
        _isRefused |= answer.Status != ReadStatus.Ok;
        if (!_isRefused)
        {
            (Context, _reached) = (answer.Context, at.Revision > _reached.Revision ? at : _reached);
        }

        return !_isRefused;
    }
}
