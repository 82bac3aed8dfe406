using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;
using static Quicksilver.Core.TwoNodePoll;

namespace Quicksilver.Core;

/// <summary>
/// The requests of one watch or follower. None has a deadline: each is repeated after a transient failure, at whichever node the
/// client has then.
/// </summary>
internal sealed record WatchRequests(KeyspaceClient Keyspace, WatchPrefixes Prefixes)
{
    /// <summary>Longest wait of one request at a node.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    /// <summary>Wait of one request at a node that lacks a revision which is known to exist.</summary>
    public static readonly TimeSpan LagWait = TimeSpan.FromMilliseconds(200);

    /// <summary>Longest list of guards that a writer has overridden.</summary>
    private const int MaxGuardBytes = 1_024;

    private const int PageRows = 1_000;

    /// <summary>A shared page is compressed, so it has more rows.</summary>
    private const int SharedPageRows = 4_000;

    /// <summary>Decides whether the start must have all that the client has written.</summary>
    public ReadOptions FirstRead { get; init; } = ReadOptions.Session;

    public bool WithAuthors { get; init; }

    /// <inheritdoc cref="WatchRequest.PassesLoads"/>
    public bool PassesLoads { get; init; }

    /// <summary>True if the requests get the changes of a copy even if the name stands for another.</summary>
    public bool IsPinned { get; init; }

    /// <summary>Sends each waiting request to a second node too; null for none.</summary>
    public TwoNodePoll? TwoNodes { get; init; }

    /// <inheritdoc cref="WatchOptions.Trouble"/>
    public Action<QuicksilverException>? Trouble { get; init; }

    public QuicksilverClient Client => Keyspace.Client;

    private string Name => Keyspace.Name.Value;

    /// <summary>Finds the keyspace, and checks the rights to all prefixes. Returns the node's position and its answer.</summary>
    public async Task<(WatchCursor Head, WatchAnswer Answer)> BeginAsync(CancellationToken cancellation)
    {
        var (session, binding) = (Client.SessionState, Keyspace.Binding);
        for (var (mayFollow, moves) = (true, 0); ;)
        {
            var generation = session.Generation;
            var found = await TryAgainAsync(() => binding.ResolveAsync(FirstRead, Client.Requests.Begin(), cancellation), cancellation)
                .ConfigureAwait(false);
            var answer = await AskAsync(found.Id, session.Cluster, null, MaxWait, cancellation).ConfigureAwait(false);
            switch (answer.Status)
            {
                // Another reader has moved the session to a new cluster, in which the id may be that of another keyspace.
                case var _ when generation != session.Generation:
                case ReadStatus.Ok when moves++ < RequestExecutor.MaxMoves && binding.Follow(found.Id, answer.Context):
                    continue;
                case ReadStatus.Ok:
                    await OnRead(found.Id, answer.Context).ConfigureAwait(false);
                    return (new(answer.Context.Cluster, found.Id, answer.To), answer);
                case ReadStatus.ForeignPosition when mayFollow && session.Follow(answer.Context):
                    mayFollow = false;
                    continue;
                case ReadStatus.KeyspaceNotFound when await binding.ResolveAgainAsync(Client.Requests.Begin(), cancellation).ConfigureAwait(false) != found:
                    continue;
                default:
                    throw ErrorOf(answer);
            }
        }
    }

    public QuicksilverException ErrorOf(IReadAnswer refusal) => ReadErrorMapper.ToException(refusal.Status, refusal.Context, refusal.Problem, Name);

    /// <inheritdoc cref="KeyspaceReports.OnRead"/>
    public Task OnRead(KeyspaceId copy, in AnswerContext context) => Keyspace.Reports?.OnRead(copy, context) ?? Task.CompletedTask;

    /// <summary>Not a scan of the keyspace client: that continues in a restored hub, and in a new keyspace of the same name.</summary>
    /// <param name="isShared">As <see cref="ScanRequest.AcceptsSharedPages"/>.</param>
    public Task<ScanAnswer> ScanAsync(
        ReadOnlyMemory<byte> prefix, Payload after, WatchCursor least, CancellationToken cancellation, bool isShared = false)
    {
        var requirement = Client.SessionState.Require(ReadOptions.Session) with
        {
            Cluster = least.Cluster, AtLeast = least.Position, AllowStaleWhenCutOff = false,
        };
        var request = new ScanRequest(requirement, new(prefix), default, default, isShared ? SharedPageRows : PageRows, after)
        {
            AcceptsMixedPages = true, AcceptsSharedPages = isShared,
        };
        return ReadAsync(RequestKind.Read, (node, _) => node.ScanAsync(least.Keyspace, request), cancellation);
    }

    /// <inheritdoc cref="WatchMoved.FindAsync"/>
    public ValueTask<WatchMoved?> FindMoveAsync(WatchAnswer answer, WatchCursor cursor, bool isNamed, CancellationToken cancellation)
    {
        return WatchMoved.IsPossible(Keyspace, answer, cursor.Keyspace) ? new(FindAsync(answer, cursor, isNamed, cancellation)) : default;

        // With parameters of its own, so that the other answers allocate no closure.
        Task<WatchMoved?> FindAsync(WatchAnswer said, WatchCursor at, bool isOwn, CancellationToken stop) =>
            TryAgainAsync(() => WatchMoved.FindAsync(Keyspace, Client, said, at, isOwn, stop), stop);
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

    /// <summary>
    /// Returns the last event of a watch whose large value or keyspace is gone. Throws if the true cause is that the reader has lost
    /// its right.
    /// </summary>
    public async Task<WatchEvent> EndAsync(WatchCursor before, QuicksilverException gone, CancellationToken cancellation)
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
            _ => throw ErrorOf(answer),
        };
    }

    public WatchRequest NewRequest(ReadRequirement requirement, LogPosition? after, TimeSpan maxWait, Deadline deadline) =>
        new(requirement, new(Prefixes[0]), after, Limits.MaxBatchBytes, deadline.Left / 2 < maxWait ? deadline.Left / 2 : maxWait)
        {
            WithAuthors = WithAuthors, MorePrefixes = Prefixes.PackMore(), Name = IsPinned ? null : Name, PassesLoads = PassesLoads,
        };

    public Task<WatchAnswer> AskAsync(KeyspaceId id, ClusterUuid cluster, LogPosition? after, TimeSpan maxWait, CancellationToken cancellation) =>
        AskAsync(id, cluster, after, maxWait, streams: null, cancellation).AsTask();

    /// <summary>Asks for one page of the bulk transaction after the cursor.</summary>
    public Task<WatchAnswer> AskFromAsync(WatchCursor cursor, Payload start, CancellationToken cancellation) =>
        AskAsync(cursor.Keyspace, cursor.Cluster, cursor.Position, LagWait, streams: null, cancellation, start).AsTask();

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<WatchAnswer> AskAsync(
        KeyspaceId id, ClusterUuid cluster, LogPosition? after, TimeSpan maxWait, StreamedRequests? streams, CancellationToken cancellation,
        Payload start = default)
    {
        var requirement = Client.SessionState.Require(FirstRead) with { Cluster = cluster };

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

        var kind = start.Length > 0 ? RequestKind.Page : after is not null && maxWait == MaxWait ? RequestKind.Poll : RequestKind.Read;
        Task<WatchAnswer> Ask() => ReadAsync(
            kind,
            (node, deadline) => TwoNodes is not null && kind == RequestKind.Poll
                ? TwoNodes.AskAsync(node, new(cluster, id, after!.Value), one => Send(one, deadline))
                : Send(node, deadline),
            cancellation);

        WatchAnswer answer;
        try
        {
            answer = await Ask().ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.CredentialsNeeded && kind == RequestKind.Poll)
        {
            // The request may have waited with a key that has been replaced since. A new one has the present key.
            answer = await Ask().ConfigureAwait(false);
        }

        if (answer.Status == ReadStatus.Ok)
        {
            Client.SessionState.Learn(answer.Context, answer.To);
        }

        return answer;
    }

    /// <summary>A read that stays in the history that it names. Returns Ok or a final refusal.</summary>
    private Task<TAnswer> ReadAsync<TAnswer>(
        RequestKind kind, Func<INodeCalls, Deadline, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class, IReadAnswer
    {
        var attempts = 0;
        return TryAgainAsync(
            () =>
            {
                var (deadline, second) = (Client.Requests.Begin(), TwoNodes?.SecondFor(kind, attempts++));
                return Client.Requests.ReadAsync(node => call(second ?? node, deadline), session: null, ReadOptions.Session, deadline, cancellation);
            },
            cancellation);
    }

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
                Trouble?.Invoke(e);
                var pause = backoff.Next(e.RetryAfter, TimeSpan.MaxValue)!.Value;
                await Task.Delay(pause, Client.Requests.Time, cancellation).ConfigureAwait(false);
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
            var changes = new Change[reader.ReadCount(Limits.MaxMutations * Prefixes.Count, "the number of changes")];
            for (var i = 0; i < changes.Length; i++)
            {
                var key = Key.From(ReadBlocks.ReadKey(ref reader));
                changes[i] = ReadBlocks.ReadChange(ref reader, out var row) switch
                {
                    RowState.Found => new Change.Put(key, Keyspace.ToEntry(key, row, answer.Context.Position)),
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
                    Principal = authors.ReadBytes(Names.MaxLength, "the principal's length") is { IsEmpty: false } name
                        ? System.Text.Encoding.ASCII.GetString(name)
                        : null,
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
