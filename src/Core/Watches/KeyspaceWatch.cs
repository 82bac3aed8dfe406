using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// One watch of a keyspace: asks for what comes after its cursor, again and again, whoever answers. The cursor moves only with what was told, so
/// nothing is lost or told twice over lost answers, gateways and nodes. It stays in one copy of a staged keyspace, and ends with
/// <see cref="WatchMoved"/> if the name stands for another.
/// </summary>
internal sealed class KeyspaceWatch(KeyspaceName name, KeyspaceClient keyspace, QuicksilverClient client, WatchOptions options)
{
    /// <summary>Longest wait of one request at a node.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    /// <summary>Longest list of guards that a writer has overridden.</summary>
    private const int MaxGuardBytes = 1_024;

    /// <summary>Rows of one page of the initial state.</summary>
    private const int PageRows = 1_000;

    /// <summary>Wait of one request at a node that is behind the one that the initial state was read from.</summary>
    public static readonly TimeSpan LagWait = TimeSpan.FromMilliseconds(200);

    private readonly WatchPrefixes _prefixes = WatchPrefixes.Of(options.Prefixes.Count == 0 ? [options.Prefix] : [.. options.Prefixes.Select(static prefix => prefix.Memory)]);

    private readonly TwoNodePoll? _twoNodes = options.IsOfTable && client.Requests.Pair is { } pair ? new(pair) : null;
    private Staleness _staleness;

    /// <summary>A table shows what its region has, even if the application has written something newer.</summary>
    private ReadOptions FirstRead => options.IsOfTable ? ReadOptions.Eventual : ReadOptions.Session;

    /// <summary>True if its requests get the changes of a copy even if the name stands for another.</summary>
    public bool IsPinned { get; init; }

    public WatchPrefixes Prefixes => _prefixes;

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
        for (var i = 0; i < _prefixes.Count; i++)
        {
            Payload next = default;
            Task<ScanAnswer>? ahead = null;
            do
            {
                WatchEvent page;
                (page, last, next) = await ReadPageAsync(ahead ?? ScanAsync(_prefixes[i], next, last, cancellation), last, cancellation)
                    .ConfigureAwait(false);
                if (page is not WatchEvent.Loading loading)
                {
                    yield return page with { Cursor = default };
                    yield break;
                }

                // The node reads the next page while a table parses this one.
                ahead = options.IsOfTable && next.Length > 0 ? ScanAsync(_prefixes[i], next, last, cancellation) : null;
                ahead?.ObserveException();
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
        Task<ScanAnswer> scan, WatchCursor least, CancellationToken cancellation)
    {
        var answer = await scan.ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok)
        {
            var refused = ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
            return answer.Status is ReadStatus.KeyspaceNotFound or ReadStatus.KeyspaceNotHeld
                ? (await EndAsync(least, refused, cancellation).ConfigureAwait(false), least, default)
                : throw refused;
        }

        var at = least with { Position = answer.Context.Position };
        Learn(answer.Context, at.Position);
        var rows = keyspace.ToPuts(answer);

        // A table fetches large values itself, so that it can check its size and note its progress after each.
        var end = options is { WithLargeValues: true, IsOfTable: false } ? await LoadValuesAsync(rows, at, cancellation).ConfigureAwait(false) : null;
        return (end ?? new WatchEvent.Loading(rows) { ReadAt = options.IsOfTable ? at : default }, at, answer.Cursor);
    }

    /// <summary>Not a scan of the keyspace client: that continues in a restored hub, and in a new keyspace of the same name.</summary>
    public Task<ScanAnswer> ScanAsync(ReadOnlyMemory<byte> prefix, Payload after, WatchCursor least, CancellationToken cancellation)
    {
        var requirement = client.SessionState.Require(ReadOptions.Session) with
        {
            Cluster = least.Cluster, AtLeast = least.Position, AllowStaleWhenCutOff = false,
        };
        var request = new ScanRequest(requirement, new(prefix), default, default, PageRows, after) { AcceptsMixedPages = true };
        return ReadAsync((node, _) => node.ScanAsync(least.Keyspace, request), cancellation);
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

        using var local = OpenLocal(cursor, cancellation);

        // A stream joins and cuts the changes of its answers, but not their authors.
        using var streams = client.IsRemote && !options.WithAuthors ? new StreamedRequests(client.Requests.Time) : null;
        using var onCancelled = streams is null ? default : cancellation.UnsafeRegister(_ => streams.Dispose(), null);
        for (var isLagging = false; ;)
        {
            // Who resumes hears at once whether there is anything, also of a cluster where nothing changes.
            var wait = isResumed ? TimeSpan.Zero : cursor.Position.Revision >= known ? MaxWait : isLagging ? LagWait : TimeSpan.Zero;
            WatchAnswer? answer = null;
            if (local is not null && wait == MaxWait && !client.Requests.IsClosed)
            {
                while (!local.TryAnswer(cursor.Position, out answer))
                {
                    await local.WaitAsync().ConfigureAwait(false);
                }
            }

            // Changes from a stream need no deadline and no retry. The request below gets its end, whatever the cause.
            if (wait == MaxWait && _twoNodes?.HasSecond != true && !cancellation.IsCancellationRequested && !client.Requests.IsClosed
                && streams?.FindOnly(client.Connection?.Node, cursor.Position) is { } stream)
            {
                using var waiting = client.Requests.Pair?.BeginWait(isWatch: true);
                while (!stream.TryTakeChanges(cursor.Position.Revision, out answer, out var arrived))
                {
                    await arrived.ConfigureAwait(false);
                }
            }

            if (answer is null)
            {
                answer = await AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, wait, wait == MaxWait ? streams : null, cancellation)
                    .ConfigureAwait(false);
            }
            else
            {
                Learn(answer.Context, answer.To);
            }

            // A node's own watches have a limit on what they read, and end with TooOld.
            List<WatchEvent.Changed>? events = null;
            if (answer.Rest.Length > 0 && client.MaxReadBytes >= Limits.MaxBulkBytes)
            {
                (answer, events) = await PagedRevision.ReadAsync(this, cursor, answer.Rest, cancellation).ConfigureAwait(false);
            }

            if (await FindMoveAsync(answer, cursor, isNamed, cancellation).ConfigureAwait(false) is { } moved)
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
                    throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
            }

            await OnRead(cursor.Keyspace, answer).ConfigureAwait(false);
            isNamed = true;
            var told = cursor.Position.Revision;
            OnAnswered(answer);
            events ??= Unpack(answer, cursor);
            foreach (var changed in events)
            {
                var whole = options.WithLargeValues ? await LoadAsync(changed, cancellation).ConfigureAwait(false) : changed;
                yield return options.IsOfTable && changed.Revision < events[^1].Revision ? whole with { HasMore = true } : whole;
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

    /// <summary>For each successful answer, before its events are delivered.</summary>
    private void Learn(in AnswerContext context, LogPosition seen)
    {
        client.SessionState.Learn(context, seen);
        if (options.IsOfTable)
        {
            keyspace.Staging.Learn(context);
        }
    }

    /// <summary>A table hears of every answer, because that also ends a <see cref="WatchOptions.Trouble"/>.</summary>
    private void OnAnswered(WatchAnswer answer)
    {
        if (answer.Staleness != _staleness || options.IsOfTable)
        {
            _staleness = answer.Staleness;
            options.Stale?.Invoke(_staleness.Describe());
        }
    }

    private Task OnRead(KeyspaceId copy, WatchAnswer answer) => keyspace.Reports?.OnRead(copy, answer.Context) ?? Task.CompletedTask;

    /// <inheritdoc cref="WatchMoved.FindAsync"/>
    private ValueTask<WatchMoved?> FindMoveAsync(WatchAnswer answer, WatchCursor cursor, bool isNamed, CancellationToken cancellation)
    {
        return WatchMoved.IsPossible(keyspace, answer, cursor.Keyspace) ? new(FindAsync(answer, cursor, isNamed, cancellation)) : default;

        // With parameters of its own, so that the other answers allocate no closure.
        Task<WatchMoved?> FindAsync(WatchAnswer said, WatchCursor at, bool isOwn, CancellationToken stop) =>
            TryAgainAsync(() => WatchMoved.FindAsync(keyspace, client, said, at, isOwn, stop), stop);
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
        return await LoadValuesAsync(changes, before, cancellation).ConfigureAwait(false) ?? changed with { Changes = changes };
    }

    /// <summary>Fills in the large values. Returns null, or the last event if one is no longer there.</summary>
    /// <param name="before">The cursor of that event.</param>
    public async ValueTask<WatchEvent?> LoadValuesAsync(IList<Change> changes, WatchCursor before, CancellationToken cancellation)
    {
        for (var i = 0; i < changes.Count; i++)
        {
            if (changes[i] is not Change.Put { Entry.IsLeftOut: true } put)
            {
                continue;
            }

            try
            {
                var entry = await TryAgainAsync(() => put.Entry.LoadAsync(cancellation), cancellation).ConfigureAwait(false);
                changes[i] = put with { Entry = entry };
            }
            catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.TooOld or QuicksilverErrorCode.KeyspaceNotFound)
            {
                return await EndAsync(before, e, cancellation).ConfigureAwait(false);
            }
        }

        return null;
    }

    /// <summary>What a watch ends with if a large value or the keyspace is gone. Throws where that is not the reason, but who reads has no right to it any more.</summary>
    private async Task<WatchEvent> EndAsync(WatchCursor before, QuicksilverException gone, CancellationToken cancellation)
    {
        // Only a watch knows its keyspace by what it was: for other reads one that was deleted, replaced or is for others now is all the same.
        var answer = await AskAsync(before.Keyspace, before.Cluster, before.Position, TimeSpan.Zero, cancellation).ConfigureAwait(false);
        if (await FindMoveAsync(answer, before, isNamed: true, cancellation).ConfigureAwait(false) is { } moved)
        {
            return moved;
        }

        return answer.Status switch
        {
            ReadStatus.KeyspaceDeleted => new WatchEvent.KeyspaceDeleted(before),
            ReadStatus.TooOld => new WatchEvent.TooOld(before, answer.Oldest),
            ReadStatus.Ok => gone.Code == QuicksilverErrorCode.TooOld ? new WatchEvent.TooOld(before, before.Position.Revision.Next.Next) : throw gone,
            _ => throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value),
        };
    }

    private async Task<WatchCursor> BeginAsync(CancellationToken cancellation)
    {
        for (var (mayFollow, moves) = (true, 0); ;)
        {
            var generation = client.SessionState.Generation;
            var found = await ResolveAsync(cancellation).ConfigureAwait(false);
            var answer = await AskAsync(found.Id, client.SessionState.Cluster, null, MaxWait, cancellation).ConfigureAwait(false);
            switch (answer.Status)
            {
                // Another table has moved the session to a new cluster, in which the id may be that of another keyspace.
                case var _ when generation != client.SessionState.Generation:
                case ReadStatus.Ok when moves++ < RequestExecutor.MaxMoves && keyspace.Binding.Follow(found.Id, answer.Context):
                    continue;
                case ReadStatus.Ok:
                    await OnRead(found.Id, answer).ConfigureAwait(false);
                    OnAnswered(answer);
                    return new(answer.Context.Cluster, found.Id, answer.To);
                case ReadStatus.ForeignPosition when mayFollow && client.SessionState.Follow(answer.Context):
                    mayFollow = false;
                    continue;
                case ReadStatus.KeyspaceNotFound when await keyspace.Binding.ResolveAgainAsync(client.Requests.Begin(), cancellation).ConfigureAwait(false) != found:
                    continue;
                default:
                    throw ReadErrorMapper.ToException(answer.Status, answer.Context, answer.Problem, name.Value);
            }
        }
    }

    private Task<KeyspaceInfo> ResolveAsync(CancellationToken cancellation) =>
        TryAgainAsync(() => keyspace.Binding.ResolveAsync(FirstRead, client.Requests.Begin(), cancellation), cancellation);

    /// <summary>Null unless the node is in this process.</summary>
    private ILocalWatch? OpenLocal(WatchCursor cursor, CancellationToken cancellation)
    {
        if (client.Connection is not { Node: ILocalWatches node } connection)
        {
            return null;
        }

        var requirement = client.SessionState.Require(ReadOptions.Session) with { Cluster = cursor.Cluster };
        return node.Open(cursor.Keyspace, NewRequest(requirement, null, MaxWait, client.Requests.Begin()), connection.Lost, cancellation);
    }

    private WatchRequest NewRequest(ReadRequirement requirement, LogPosition? after, TimeSpan maxWait, Deadline deadline) =>
        new(requirement, new(_prefixes[0]), after, Limits.MaxBatchBytes, deadline.Left / 2 < maxWait ? deadline.Left / 2 : maxWait)
        {
            WithAuthors = options.WithAuthors, MorePrefixes = _prefixes.PackMore(), Name = IsPinned ? null : name.Value,
            PassesLoads = options is { PassesLoads: true } or { WithInitialState: false, From: null, IsOfTable: false },
        };

    public Task<WatchAnswer> AskAsync(KeyspaceId id, ClusterUuid cluster, LogPosition? after, TimeSpan maxWait, CancellationToken cancellation) =>
        AskAsync(id, cluster, after, maxWait, streams: null, cancellation).AsTask();

    /// <summary>Asks for one page of the bulk transaction after the cursor.</summary>
    public Task<WatchAnswer> AskFromAsync(WatchCursor cursor, Payload start, CancellationToken cancellation) =>
        AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, LagWait, streams: null, cancellation, start).AsTask();

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<WatchAnswer> AskAsync(
        KeyspaceId id, ClusterUuid cluster, LogPosition? after, TimeSpan maxWait, StreamedRequests? streams, CancellationToken cancellation,
        Payload start = default)
    {
        var requirement = client.SessionState.Require(FirstRead) with { Cluster = cluster };

        // With credentials the node is told of a cancellation: the request counts against the limit of its principal while it waits.
        ValueTask<WatchAnswer> Send(INodeCalls node, Deadline deadline)
        {
            var request = NewRequest(requirement, after, maxWait, deadline);
            request = start.Length > 0 ? request with { Start = start } : request;
            return node switch
            {
                Protocol.GrpcCalls calls when streams is not null => streams.AskAsync(calls, id, request, cancellation),
                Protocol.GrpcCalls => node.WatchAsync(id, request, cancellation),
                _ => node.WatchAsync(id, request, CancellationToken.None),
            };
        }

        var answer = await ReadAsync(
            (node, deadline) => _twoNodes is not null && after is not null && maxWait == MaxWait
                ? _twoNodes.AskAsync(node, new(cluster, id, after.Value), one => Send(one, deadline))
                : Send(node, deadline),
            cancellation).ConfigureAwait(false);
        if (answer.Status != ReadStatus.Ok)
        {
            return answer;
        }

        Learn(answer.Context, answer.To);
        return answer;
    }

    /// <summary>A read that stays in the history that it names. Returns Ok or a final refusal.</summary>
    private Task<TAnswer> ReadAsync<TAnswer>(Func<INodeCalls, Deadline, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class, IReadAnswer => TryAgainAsync(
        () =>
        {
            var deadline = client.Requests.Begin();
            return client.Requests.ReadAsync(node => call(node, deadline), session: null, ReadOptions.Session, deadline, cancellation);
        },
        cancellation);

    /// <summary>Begins an operation again whenever it has failed for a transient cause: a watch has no deadline.</summary>
    private async Task<T> TryAgainAsync<T>(Func<ValueTask<T>> ask, CancellationToken cancellation)
    {
        for (var backoff = new Backoff(TimeSpan.FromMilliseconds(50)); ;)
        {
            try
            {
                return await ask().ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.IsTransient)
            {
                options.Trouble?.Invoke(e);
                var pause = backoff.Next(e.RetryAfter, TimeSpan.MaxValue)!.Value;
                await Task.Delay(pause, client.Requests.Time, cancellation).ConfigureAwait(false);
            }
        }
    }

    public List<WatchEvent.Changed> Unpack(WatchAnswer answer, WatchCursor cursor)
    {
        var events = new List<WatchEvent.Changed>();
        var reader = new ByteReader(answer.Changes.Span);
        var authors = new ByteReader(answer.Authors.Span);
        var guards = new ByteReader(answer.Guards.Span);
        var guarded = guards.Remaining > 0 ? new Revision(guards.ReadVarint()) : Revision.None;
        var last = cursor.Position.Revision;
        while (reader.Remaining > 0)
        {
            var revision = new Revision(reader.ReadVarint());
            if (revision <= last || revision > answer.To.Revision)
            {
                throw reader.Malformed($"revision {revision} comes after {last}, in an answer that goes to {answer.To.Revision}");
            }

            // One prefix delete can be a change of each watched prefix.
            var changes = new Change[reader.ReadCount(Limits.MaxMutations * _prefixes.Count, "the number of changes")];
            for (var i = 0; i < changes.Length; i++)
            {
                var key = Key.From(ReadBlocks.ReadKey(ref reader));
                changes[i] = ReadBlocks.ReadChange(ref reader, out var row) switch
                {
                    RowState.Found => new Change.Put(key, keyspace.ToEntry(key, row, answer.Context.Position)),
                    RowState.PrefixDeleted => new Change.PrefixDeleted(key),
                    _ => new Change.Deleted(key),
                };
            }

            var changed = new WatchEvent.Changed(cursor with { Position = answer.To with { Revision = revision } }, revision, changes);
            if (authors.Remaining > 0)
            {
                changed = changed with
                {
                    CommittedAt = DateTimeOffset.FromUnixTimeMilliseconds(authors.ReadVarint()),
                    Principal = authors.ReadBytes(Names.MaxLength, "the principal's length") is { IsEmpty: false } name ? System.Text.Encoding.ASCII.GetString(name) : null,
                };
            }

            if (guarded == revision)
            {
                changed = changed with { OverriddenGuards = System.Text.Encoding.ASCII.GetString(guards.ReadBytes(MaxGuardBytes, "the names' length")) };
                guarded = guards.Remaining > 0 ? new Revision(guards.ReadVarint()) : Revision.None;
            }

            events.Add(changed);
            last = revision;
        }

        return events;
    }
}
