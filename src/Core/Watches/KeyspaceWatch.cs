using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// One watch of a keyspace: asks for what comes after its cursor, again and again, whoever answers. The cursor moves only with what was told, so
/// nothing is lost or told twice over lost answers, gateways and nodes. It stays in one copy of a staged keyspace, and ends with
/// <see cref="WatchMoved"/> if the name stands for another.
/// </summary>
internal sealed class KeyspaceWatch(KeyspaceClient keyspace, WatchOptions options)
{
    private Staleness _staleness;

    public WatchRequests Requests { get; } = new(
        keyspace, WatchPrefixes.Of(options.Prefixes.Count == 0 ? [options.Prefix] : [.. options.Prefixes.Select(static prefix => prefix.Memory)]))
    {
        WithAuthors = options.WithAuthors, Trouble = options.Trouble,
        PassesLoads = options is { PassesLoads: true } or { WithInitialState: false, From: null },
    };

    public IAsyncEnumerable<WatchEvent> RunAsync(CancellationToken cancellation) =>
        options.WithInitialState ? LoadAndFollowAsync(cancellation) : FollowAsync(options.From, options.From is not null, Revision.None, cancellation);

    /// <summary>
    /// Invariant: each page is of one keyspace and history, at a revision from the start of the watch to that of the last. A key
    /// that does not change between these is right in its page; for any other key the last change decides.
    /// So the pages and then all changes up to the last page's revision are exactly that revision.
    /// </summary>
    private async IAsyncEnumerable<WatchEvent> LoadAndFollowAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        // This checks the rights to all prefixes, and that the node knows several, before any row is delivered. The changes are
        // followed from here, and not from the first page, because a load in batches may start in between.
        var first = await BeginAsync(cancellation).ConfigureAwait(false);
        var last = first;
        for (var i = 0; i < Requests.Prefixes.Count; i++)
        {
            Payload next = default;
            do
            {
                WatchEvent page;
                (page, last, next) = await ReadPageAsync(Requests.Prefixes[i], next, last, cancellation).ConfigureAwait(false);
                if (page is not WatchEvent.Loading loading)
                {
                    yield return page with { Cursor = default };
                    yield break;
                }

                if (loading.Changes.Count > 0)
                {
                    yield return loading;
                }
            }
            while (next.Length > 0);
        }

        var mark = new WatchEvent.Loaded(last, last.Position.Revision);
        var isLoaded = first == last;
        if (isLoaded)
        {
            yield return mark;
        }

        await foreach (var told in FollowAsync(first, isResumed: false, mark.Revision, cancellation).ConfigureAwait(false))
        {
            if (isLoaded)
            {
                yield return told;
                continue;
            }

            if (told is WatchEvent.TooOld or WatchEvent.KeyspaceDeleted or WatchMoved)
            {
                yield return told with { Cursor = default };
                yield break;
            }

            var reached = told.Cursor.Position.Revision;
            if (told is WatchEvent.Changed changed && reached <= mark.Revision)
            {
                yield return new WatchEvent.Loading(changed.Changes);
            }

            isLoaded = reached >= mark.Revision;
            if (isLoaded)
            {
                yield return mark;
            }

            if (reached > mark.Revision)
            {
                yield return told;
            }
        }
    }

    /// <summary>One page of the initial state, or the event that ends the watch; the position of the page; and the scan's cursor.</summary>
    /// <param name="least">The page is of this keyspace and history, and not older.</param>
    private async Task<(WatchEvent Page, WatchCursor At, Payload Next)> ReadPageAsync(
        ReadOnlyMemory<byte> prefix, Payload after, WatchCursor least, CancellationToken cancellation)
    {
        var answer = await Requests.ScanAsync(prefix, after, least, cancellation).ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok)
        {
            var refused = Requests.ErrorOf(answer);
            return answer.Status is ReadStatus.KeyspaceNotFound or ReadStatus.KeyspaceNotHeld
                ? (await Requests.EndAsync(least, refused, cancellation).ConfigureAwait(false), least, default)
                : throw refused;
        }

        var at = least with { Position = answer.Context.Position };
        keyspace.Client.SessionState.Learn(answer.Context, at.Position);
        var rows = keyspace.ToPuts(answer);
        var end = options.WithLargeValues ? await Requests.LoadValuesAsync(rows, at, cancellation).ConfigureAwait(false) : null;
        return (end ?? new WatchEvent.Loading(rows), at, answer.Cursor);
    }

    /// <param name="from">Null to start now.</param>
    /// <param name="isResumed">True if the cursor is the caller's.</param>
    /// <param name="known">A revision that exists: up to it, no request waits for changes.</param>
    public async IAsyncEnumerable<WatchEvent> FollowAsync(
        WatchCursor? from, bool isResumed, Revision known, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var isNamed = !isResumed;
        var cursor = from ?? await BeginAsync(cancellation).ConfigureAwait(false);
        if (from is null)
        {
            yield return new WatchEvent.Progress(cursor);
        }

        using var feed = new ChangeFeed(Requests, cursor, cancellation);
        for (var isLagging = false; ;)
        {
            // Who resumes hears at once whether there is anything, also of a cluster where nothing changes.
            var wait = isResumed ? TimeSpan.Zero
                : cursor.Position.Revision >= known ? WatchRequests.MaxWait
                : isLagging ? WatchRequests.LagWait
                : TimeSpan.Zero;
            var answer = await feed.NextAsync(cursor, wait).ConfigureAwait(false);

            // A node's own watches have a limit on what they read, and end with TooOld.
            List<WatchEvent.Changed>? events = null;
            if (answer.Rest.Length > 0 && keyspace.Client.MaxReadBytes >= Limits.MaxBulkBytes)
            {
                (answer, var pages) = await PagedRevision.ReadAsync(Requests, cursor, answer.Rest, onPage: null, cancellation).ConfigureAwait(false);
                events = pages.Count == 0 ? null : [Join(pages, cursor)];
            }

            if (await Requests.FindMoveAsync(answer, cursor, isNamed, cancellation).ConfigureAwait(false) is { } moved)
            {
                yield return moved;
                yield break;
            }

            isLagging = answer.To.Revision <= cursor.Position.Revision;
            switch (answer.Status)
            {
                case ReadStatus.TooOld:
                    yield return new WatchEvent.TooOld(cursor, answer.Oldest);
                    yield break;
                case ReadStatus.KeyspaceDeleted:
                    yield return new WatchEvent.KeyspaceDeleted(cursor);
                    yield break;
                case ReadStatus.Ok:
                    break;
                default:
                    throw Requests.ErrorOf(answer);
            }

            await Requests.OnRead(cursor.Keyspace, answer.Context).ConfigureAwait(false);
            isNamed = true;
            var told = cursor.Position.Revision;
            OnAnswered(answer);
            events ??= Requests.Unpack(answer, cursor);
            foreach (var changed in events)
            {
                var whole = options.WithLargeValues ? await LoadAsync(changed, cancellation).ConfigureAwait(false) : changed;
                yield return whole;
                if (whole is WatchEvent.TooOld or WatchEvent.KeyspaceDeleted or WatchMoved)
                {
                    yield break;
                }

                told = changed.Revision;
            }

            if (answer.To.Revision > cursor.Position.Revision)
            {
                cursor = cursor with { Position = answer.To };
            }

            // Also behind changes: who reads up to a revision must hear that there is nothing more before it.
            if (answer.To.Revision > told || (isResumed && answer.Changes.Length == 0))
            {
                yield return new WatchEvent.Progress(cursor);
            }

            isResumed = false;
        }
    }

    private WatchEvent.Changed Join(List<WatchAnswer> pages, WatchCursor cursor)
    {
        var parts = pages.ConvertAll(page => Requests.Unpack(page, cursor)[0]);
        return parts[0] with { Changes = parts.SelectMany(part => part.Changes).ToList() };
    }

    private void OnAnswered(WatchAnswer answer)
    {
        if (answer.Staleness != _staleness)
        {
            _staleness = answer.Staleness;
            options.Stale?.Invoke(_staleness.Describe());
        }
    }

    /// <summary>One revision with its large values; the last event where they are no longer there.</summary>
    private async ValueTask<WatchEvent> LoadAsync(WatchEvent.Changed changed, CancellationToken cancellation)
    {
        if (!changed.Changes.Any(static change => change is Change.Put { Entry.IsLeftOut: true }))
        {
            return changed;
        }

        // Into a copy: the answer has more revisions, whose values must not all be in memory.
        Change[] changes = [.. changed.Changes];
        var before = changed.Cursor with { Position = changed.Cursor.Position with { Revision = new(changed.Revision.Value - 1) } };
        return await Requests.LoadValuesAsync(changes, before, cancellation).ConfigureAwait(false) ?? changed with { Changes = changes };
    }

    private async Task<WatchCursor> BeginAsync(CancellationToken cancellation)
    {
        var (head, answer) = await Requests.BeginAsync(cancellation).ConfigureAwait(false);
        OnAnswered(answer);
        return head;
    }
}
