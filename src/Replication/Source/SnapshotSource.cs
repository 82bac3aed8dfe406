using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Limits of a source of snapshots.</summary>
internal sealed record SnapshotSourceOptions
{
    /// <summary>Most snapshots that are sent at the same time; each holds back compaction. Default 2.</summary>
    public int MaxSessions { get; init; } = 2;

    /// <summary>A session that is asked for nothing for this long ends. Default 2 minutes: a child may be restarted meanwhile, and go on.</summary>
    public TimeSpan SessionIdle { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>
    /// How long the change log after a snapshot is held for a child that has all of it and does not pull yet, or as long as sending it took, if that is
    /// more. Default 10 minutes: the child makes a database of it meanwhile, and reads all of it once more.
    /// </summary>
    public TimeSpan HoldAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Blocks that are read at the same time. Default half the processors: the others serve reads.</summary>
    public int MaxReading { get; init; } = Math.Max(1, Environment.ProcessorCount / 2);

    /// <summary>Largest block, bytes of rows. Default 2 MiB; with one more largest row it fits a message.</summary>
    public int MaxBlockBytes { get; init; } = 2 << 20;

    /// <summary>About the most that is read when a snapshot is opened in or for a sharded region, to find stubs and to estimate its size. Default 16 MiB.</summary>
    internal int SampleBytes { get; init; } = 16 << 20;

    /// <summary>A snapshot of this size on disk is sent from a <see cref="StoreCheckpoint"/>. Default 16 MiB: a smaller one is sent again in seconds.</summary>
    internal long CheckpointFromBytes { get; init; } = 16L << 20;

    /// <summary>As <see cref="SessionIdle"/>, for a session with a checkpoint whose place no other child needs. Default 30 minutes.</summary>
    internal TimeSpan CheckpointIdle { get; init; } = TimeSpan.FromMinutes(30);
}

/// <summary>
/// Sends this node's state, as it was at one moment, to those who must begin with it. It pins the View for a while, or, for a large state,
/// keeps a checkpoint that outlives a restart. Each question names where it goes on.
/// </summary>
/// <param name="termOf">Hub: the term of a Raft entry, or null where it is not known any more. Null on a replica.</param>
internal sealed class SnapshotSource(
    NodeId self, NodeStore store, Func<LogIndex, Term?>? termOf, SnapshotSourceOptions options, TimeProvider time)
    : ISnapshotSource, IDisposable
{
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromSeconds(15);

    /// <summary>A checkpoint waits for a flush. If that takes longer, the child gets the View before its call times out.</summary>
    internal static readonly TimeSpan CheckpointLimit = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _reading = new(options.MaxReading);
    private readonly Dictionary<NodeId, Session> _sessions = [];
    private readonly Dictionary<NodeId, (Revision From, long At, TimeSpan HoldFor)> _sent = [];
    private readonly BackgroundLoop _sweeper = new(LoopKind.Snapshots, SweepPeriod, time);
    private bool _disposed;

    // A source that restarts must not give out the numbers of its last life.
    private long _lastSession = time.GetUtcNow().UtcTicks;

    /// <param name="checkpoint">Null if the content is of a View of the store.</param>
    private sealed class Session(long id, SnapshotOrder order, SnapshotContent content, StoreCheckpoint? checkpoint, long at)
    {
        public long Id { get; } = id;

        public SnapshotOrder Order { get; } = order;

        /// <summary>The session owns its View.</summary>
        public SnapshotContent Content { get; } = content;

        public StoreCheckpoint? Checkpoint { get; } = checkpoint;

        public required BlockReadAhead Blocks { get; init; }

        public long Begun { get; } = at;

        public long LastSeen { get; set; } = at;

        /// <summary>When the last request for a block arrived.</summary>
        public long LastAsked { get; set; } = at;

        /// <summary>Blocks that are being read; the View goes when the last one is done.</summary>
        public int Reading { get; set; }

        public bool IsOver { get; set; }
    }

    /// <summary>Nodes that a snapshot is being sent to.</summary>
    public IReadOnlyList<NodeId> Children
    {
        get
        {
            lock (_gate)
            {
                return [.. _sessions.Keys];
            }
        }
    }

    /// <summary>Whose session this is, and what it has; null if there is none.</summary>
    internal SnapshotOrder? FindOrder(long session)
    {
        lock (_gate)
        {
            return _sessions.Values.FirstOrDefault(open => open.Id == session)?.Order;
        }
    }

    /// <summary>What children that copy, or have just copied, will need of the change log.</summary>
    public IReadOnlyList<RetentionHold> Holds
    {
        get
        {
            lock (_gate)
            {
                foreach (var (child, _) in _sent.Where(sent => time.GetElapsedTime(sent.Value.At) > sent.Value.HoldFor).ToList())
                {
                    _sent.Remove(child);
                }

                return
                [
                    .. _sessions.Select(session => new RetentionHold(session.Key, session.Value.Order.Needs)),
                    .. _sent.Select(sent => new RetentionHold(sent.Key, sent.Value.From)),
                ];
            }
        }
    }

    /// <summary>Continues the sessions whose checkpoints an earlier process has left. Before the first request. Blocks while it opens them.</summary>
    internal void Resume()
    {
        foreach (var checkpoint in StoreCheckpoint.List(store).OrderBy(checkpoint => checkpoint.Number))
        {
            if (TryOpen(checkpoint, null) is { } session)
            {
                lock (_gate)
                {
                    _lastSession = Math.Max(_lastSession, session.Id);
                    Add(session);
                }
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<OpenSnapshotAnswer> OpenAsync(OpenSnapshotRequest request, CancellationToken cancellation)
    {
        if (!NodeId.TryParse(request.Child.Value, out _) || !RegionName.TryParse(request.Region.Value, out _)
            || !Subscription.TryCreate(request.Keyspaces, out var wanted, out _) || !Subscription.TryCreate(request.Except, out var held, out _))
        {
            return Refuse(SnapshotStatus.Unavailable);
        }

        if (request.Child == self)
        {
            return Refuse(SnapshotStatus.Self);
        }

        // The caller may be an application, whose word does not fence a source. A node says the same when it opens its pull session.
        if (store.Fence.IsReplaced || (request.Cluster == store.Progress.Cluster && request.Newest.Replaces(store.Progress.Position.History)))
        {
            return Refuse(SnapshotStatus.Unavailable) with { IsFenced = true };
        }

        Session session;
        lock (_gate)
        {
            ForgetIdle();
            if (request.Resumes != 0)
            {
                return _sessions.GetValueOrDefault(request.Child) is { } known && known.Id == request.Resumes
                    ? Answer(known)
                    : Refuse(SnapshotStatus.SessionLost);
            }

            if (_sessions.Count >= options.MaxSessions && !_sessions.ContainsKey(request.Child))
            {
                var longest = _sessions.Values.Where(open => IsIdle(open, options.SessionIdle)).MinBy(open => open.LastSeen);
                Forget(open => open == longest);
            }

            if (_disposed || (_sessions.Count >= options.MaxSessions && !_sessions.ContainsKey(request.Child)))
            {
                return Refuse(SnapshotStatus.Unavailable);
            }

            using var view = store.AcquireView();

            // One that adds pulls up to the snapshot first, by the log.
            var end = view.Position.Revision;
            var needs = request.Adds && request.Applied >= Revision.None && request.Applied < end ? request.Applied.Next : end.Next;
            var order = new SnapshotOrder(
                request.Child, request.Region, wanted, request.Adds ? held : null, request.AcceptsStubs, request.WithKeptRows, needs);
            try
            {
                if (RefusalOf(view, request.Cluster, order) is { } refusal)
                {
                    return refusal;
                }

                session = NewSession(++_lastSession, order, view, null);
            }
            catch (StorageException)
            {
                return Refuse(SnapshotStatus.SourceDamaged);
            }

            // It holds the place and the change log while the checkpoint is made.
            Add(session);
            var bytes = session.Content.Header.EstimatedBytes;
            if (bytes < options.CheckpointFromBytes || !StoreCheckpoint.HasRoom(store, store.EstimatedBytes))
            {
                return Answer(session);
            }

            session.Reading++;
        }

        return await MoveToCheckpointAsync(session).ConfigureAwait(false);
    }

    private static OpenSnapshotAnswer Refuse(SnapshotStatus why) => new(why, 0, default);

    private OpenSnapshotAnswer Answer(Session session)
    {
        var header = new ByteWriter();
        session.Content.Header.Write(header);
        session.LastSeen = time.GetTimestamp();
        return new(SnapshotStatus.Ok, session.Id, new(header.WrittenMemory))
        {
            IsDurable = session.Checkpoint is not null, UnusedFor = time.GetElapsedTime(session.LastAsked),
        };
    }

    /// <param name="cluster">That of the child's data.</param>
    private OpenSnapshotAnswer? RefusalOf(View view, ClusterUuid cluster, SnapshotOrder order)
    {
        var progress = view.Progress;
        if (progress.Cluster.IsNone || (!cluster.IsNone && cluster != progress.Cluster))
        {
            return Refuse(progress.Cluster.IsNone ? SnapshotStatus.Unavailable : SnapshotStatus.OtherCluster);
        }

        if (!progress.Subscription.Covers(order.Wanted))
        {
            return Refuse(SnapshotStatus.NotHeld);
        }

        var lacksValues = progress.HasStubs && order.TableIn(view) is null
            && SnapshotStubs.AreIn(view, new(view, order.Wanted, order.Held), store.Shards.Of(view), options.SampleBytes);
        return lacksValues ? Refuse(SnapshotStatus.NotHeld) with { LacksValues = true } : null;
    }

    /// <summary>Takes a reference to the View, unless it throws <see cref="StorageException"/>.</summary>
    private Session NewSession(long id, SnapshotOrder order, View view, StoreCheckpoint? checkpoint)
    {
        var term = termOf?.Invoke(view.Progress.AppliedIndex) ?? default;
        var content = SnapshotContent.Of(view, order, self, term, store.EstimatedBytes, options.SampleBytes);
        view.TryAcquire();
        return new(id, order, content, checkpoint, time.GetTimestamp()) { Blocks = new(content, _reading, options.MaxBlockBytes) };
    }

    private void Add(Session session)
    {
        _sent.Remove(session.Order.Child);
        Forget(open => open.Order.Child == session.Order.Child);
        _sessions.Add(session.Order.Child, session);
        _sweeper.Start(store.Loops, Sweep);
    }

    /// <summary>Replaces a new session by one with a checkpoint, which may be of a later revision, if that can be made in time.</summary>
    private async Task<OpenSnapshotAnswer> MoveToCheckpointAsync(Session session)
    {
        var making = Task.Run(() =>
        {
            try
            {
                return StoreCheckpoint.TryCreate(store, session.Content.View, session.Id) is { } made ? TryOpen(made, session.Order) : null;
            }
            finally
            {
                EndReading(session);
            }
        });
        await ((Task)making.WaitAsync(CheckpointLimit, time)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (!session.IsOver && making is { IsCompletedSuccessfully: true, Result: { } durable })
            {
                Add(durable);
                return Answer(durable);
            }

            _ = making.ContinueWith(
                static late => End(late.Result), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
            return session.IsOver ? Refuse(SnapshotStatus.Unavailable) : Answer(session);
        }
    }

    /// <summary>Null if the checkpoint cannot be used. It is deleted then.</summary>
    /// <param name="order">Null for that which is stored with the checkpoint.</param>
    private Session? TryOpen(StoreCheckpoint checkpoint, SnapshotOrder? order)
    {
        try
        {
            if (order is not null)
            {
                checkpoint.WriteSession(order.ToBytes());
            }

            order ??= SnapshotOrder.Read(checkpoint.ReadSession());
            using var view = checkpoint.Open(store);
            if (!IsReplaced(view) && !store.Fence.IsReplaced && view.Progress.Subscription.Covers(order.Wanted))
            {
                return NewSession(checkpoint.Number, order, view, checkpoint);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException or MalformedDataException)
        {
            // Its child starts again.
        }

        checkpoint.Delete();
        return null;
    }

    /// <inheritdoc/>
    public async ValueTask<NextBlockAnswer> NextAsync(NextBlockRequest request, CancellationToken cancellation)
    {
        Session session;
        lock (_gate)
        {
            ForgetIdle();
            if (_sessions.Values.FirstOrDefault(candidate => candidate.Id == request.Session) is not { } found)
            {
                return new(SnapshotStatus.SessionLost, default);
            }

            session = found;
            session.LastAsked = session.LastSeen = time.GetTimestamp();
            session.Reading++;
        }

        try
        {
            return await session.Blocks.AnswerAsync(request).ConfigureAwait(false);
        }
        catch (StorageException e) when (e.Fault is StorageFault.Corrupt or StorageFault.Io)
        {
            // A checkpoint would keep the corrupted file after this node has repaired itself, and after a restart.
            lock (_gate)
            {
                Forget(open => open == session && e.Fault == StorageFault.Corrupt);
            }

            return new(SnapshotStatus.SourceDamaged, default);
        }
        catch (StorageException e) when (e.Fault == StorageFault.Foreign)
        {
            // This View will always have that stub. A later one may not.
            lock (_gate)
            {
                Forget(open => open == session);
            }

            return new(SnapshotStatus.NotHeld, default);
        }
        finally
        {
            EndReading(session);
        }
    }

    private void EndReading(Session session)
    {
        lock (_gate)
        {
            session.LastSeen = time.GetTimestamp();
            if (--session.Reading == 0 && session.IsOver)
            {
                session.Content.View.Dispose();
            }
        }
    }

    /// <inheritdoc/>
    public ValueTask CloseAsync(long session, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_sessions.FirstOrDefault(open => open.Value.Id == session) is { Value: { } closed, Key: var child })
            {
                var now = time.GetTimestamp();
                var took = time.GetElapsedTime(closed.Begun, now);
                _sent[child] = (closed.Order.Needs, now, took > options.HoldAfter ? took : options.HoldAfter);
                Forget(open => open == closed);
            }
        }

        return ValueTask.CompletedTask;
    }

    private void Sweep()
    {
        lock (_gate)
        {
            ForgetIdle();
            Forget(session => session.Checkpoint is not null && !StoreCheckpoint.HasRoom(store));
        }
    }

    private bool IsIdle(Session session, TimeSpan limit) => session.Reading == 0 && time.GetElapsedTime(session.LastSeen) > limit;

    /// <summary>True if the store has followed a restore or installed a snapshot since, so that its change log does not continue the View.</summary>
    private bool IsReplaced(View view) =>
        (view.Progress, store.Progress) is var (theirs, own)
        && (theirs.Cluster, theirs.Position.History, theirs.FullCopies) != (own.Cluster, own.Position.History, own.FullCopies);

    private void ForgetIdle() => Forget(session => session.Checkpoint is null
        ? IsIdle(session, options.SessionIdle)
        : IsIdle(session, options.CheckpointIdle) || IsReplaced(session.Content.View));

    private void Forget(Predicate<Session> isOver)
    {
        foreach (var (child, session) in _sessions.Where(pair => isOver(pair.Value)).ToList())
        {
            _sessions.Remove(child);
            End(session, keepsCheckpoint: _disposed);
        }
    }

    private static void End(Session? session, bool keepsCheckpoint = false)
    {
        if (session is null)
        {
            return;
        }

        if (!keepsCheckpoint)
        {
            session.Checkpoint?.Discard();
        }

        session.IsOver = true;
        if (session.Reading == 0)
        {
            session.Content.View.Dispose();
        }
    }

    /// <summary>The checkpoints stay, for the next start.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _sweeper.Dispose();
            Forget(_ => true);
        }

        // Not the semaphore: a block that is being read gives it back.
    }
}
