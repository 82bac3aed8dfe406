using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>
/// All that a source decides, without a thread, timer or socket: which child gets a session, how long a request waits, and what its page is.
/// <see cref="LogSource"/> and the simulation do the waiting. Safe for concurrent use; a session is for the request whose turn it is.
/// </summary>
/// <param name="time">Only read, never waited for.</param>
internal sealed class PullServer(
    NodeId self, IHistoryFence fence, ILogClock clock, LogSourceOptions options, TimeProvider time, Func<NodeId[]>? upstream)
{
    private const int MaxGatewayLength = 512;

    /// <summary>Pages that only say that there is nothing for the child do not come more often than this.</summary>
    private static readonly TimeSpan EmptyPace = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, PullSession> _sessions = [];
    private readonly Dictionary<long, PullSession> _byId = [];

    private long _rawBytes;
    private long _sentBytes;

    // The path as it was last put together, and of what: children are told by reference whether it changed.
    private (NodeId[] Upstream, NodeId[] Path) _path = ([], [self]);

    // A source that restarts must not give out the numbers of its last life: a late request would take another child's turn.
    private long _lastSession = time.GetUtcNow().UtcTicks;

    /// <summary>Children with an open session.</summary>
    public IReadOnlyList<PullChild> Children
    {
        get
        {
            lock (_gate)
            {
                ForgetIdle();
                return [.. _sessions.Values.Select(session => session.Child)];
            }
        }
    }

    /// <summary>True if the node with this gateway pulls from this one now: it has asked for a page within one long poll and a little more.</summary>
    public bool IsPulledBy(string gateway)
    {
        lock (_gate)
        {
            return _sessions.Values.Any(session => session.Child.Gateway == gateway && IsActive(session));
        }
    }

    /// <summary>As <see cref="IsPulledBy"/>, by name: a child tells its advertised gateway, and its neighbours use the local one.</summary>
    public bool HasChild(NodeId node)
    {
        lock (_gate)
        {
            return _sessions.TryGetValue(node, out var session) && IsActive(session);
        }
    }

    private bool IsActive(PullSession session) => time.GetElapsedTime(session.LastSeen) < 2 * options.MaxWait;

    /// <summary>This node, the one it pulls from, and so on.</summary>
    private NodeId[] Path
    {
        get
        {
            var above = upstream?.Invoke() ?? [];
            lock (_gate)
            {
                if (!_path.Upstream.AsSpan().SequenceEqual(above))
                {
                    _path = (above, [self, .. above]);
                }

                return _path.Path;
            }
        }
    }

    /// <summary>How this source is.</summary>
    public SourceDescription Describe(StoreProgress progress) =>
        new(self, progress.Cluster, progress.Position, progress.Oldest, fence.IsReplaced ? null : clock.Age, Path)
        {
            Dismissed = Dismissed, LogTime = clock.Now,
        };

    private HistoryId[]? Dismissed => fence.Dismissed is { Length: > 0 } dismissed ? dismissed : null;

    /// <summary>Bytes of records in pages that were sent, before and after compression.</summary>
    public (long Raw, long Sent) Bytes => (Interlocked.Read(ref _rawBytes), Interlocked.Read(ref _sentBytes));

    /// <summary>Operators see it in their terminals: nothing but printable ASCII. Empty for a replica that nobody connects to.</summary>
    private static bool IsGateway(string? text) => text is { Length: <= MaxGatewayLength } && text.All(letter => letter is > ' ' and <= '~');

    /// <summary>Opens a session after the child's position, or says why not.</summary>
    /// <param name="backups">Records completed backups; null for none.</param>
    /// <param name="needsSnapshot">The child is to install a snapshot, also if the log would do.</param>
    public OpenPullAnswer Open(ISourceLog log, OpenPullRequest request, LastBackup? backups = null, bool needsSnapshot = false)
    {
        var progress = log.Progress;
        if (!NodeId.TryParse(request.Child.Value, out _) || !RegionName.TryParse(request.Region.Value, out _) || !IsGateway(request.Gateway)
            || !Subscription.TryCreate(request.Keyspaces, out var subscription, out _))
        {
            return new(OpenPullStatus.Unavailable, 0, progress.Cluster, progress.Position, progress.Oldest, clock.Now, [self], default);
        }

        var path = Path;
        var (status, chain) = progress.Subscription.Covers(subscription) ? Judge(log, request, path) : (OpenPullStatus.NotHeld, null);
        status = needsSnapshot && status == OpenPullStatus.Open ? OpenPullStatus.TooOld : status;

        // A caller without a gateway is an application or a backup, and must not stop a hub. A member that catches up names only its position.
        if (request.Gateway.Length > 0)
        {
            var history = request.Newest.IsNone ? request.Position.History : request.Newest;
            fence.Hear(request.Cluster, history, $"node {request.Child}", request.Gateway);
        }

        if (fence.IsReplaced && status is not (OpenPullStatus.Self or OpenPullStatus.Cycle or OpenPullStatus.OtherCluster))
        {
            var newest = fence.Tell(progress);
            return new(OpenPullStatus.Unavailable, 0, progress.Cluster, newest, progress.Oldest, clock.Now, path, default)
            {
                Dismissed = Dismissed, IsRestoreUnconfirmed = fence.Unconfirmed is not null,
            };
        }

        long session = 0;
        if (request.IsBackedUp)
        {
            if (status is OpenPullStatus.Open or OpenPullStatus.TooOld && clock.Age is { } lag)
            {
                backups?.Record(progress.Position.History, lag);
            }
        }
        else if (status == OpenPullStatus.Open)
        {
            lock (_gate)
            {
                ForgetIdle();
                if (_sessions.Count >= options.MaxChildren && !_sessions.ContainsKey(request.Child))
                {
                    status = OpenPullStatus.Unavailable;
                }
                else
                {
                    session = ++_lastSession;
                    var child = new PullChild(request.Child, request.Region, request.Gateway, request.Position.Revision)
                    {
                        SupportedFeatureLevel = request.SupportedFeatureLevel,
                    };
                    if (_sessions.TryGetValue(request.Child, out var before))
                    {
                        _byId.Remove(before.Id);
                    }

                    _byId[session] = _sessions[request.Child] = new(
                        session, child, request.Position.Revision.Next, chain, progress.FullCopies, subscription, options.FarRecords, path, request.Accepts,
                        time.GetTimestamp());
                }
            }
        }

        return new(status, session, progress.Cluster, progress.Position, progress.Oldest, clock.Now, path, chain ?? default)
        {
            Dismissed = Dismissed,
        };
    }

    /// <summary>With the chain at the child's position; null where this source holds some keyspaces only, and does not know it.</summary>
    private (OpenPullStatus Status, ChainHash? Chain) Judge(ISourceLog log, OpenPullRequest request, NodeId[] path)
    {
        var progress = log.Progress;
        if (request.Child == self)
        {
            return (OpenPullStatus.Self, null);
        }

        if (path.Contains(request.Child))
        {
            return (OpenPullStatus.Cycle, null);
        }

        if (progress.Cluster.IsNone)
        {
            return (OpenPullStatus.Unavailable, null);
        }

        if (!request.Cluster.IsNone && request.Cluster != progress.Cluster)
        {
            return (OpenPullStatus.OtherCluster, null);
        }

        if (request.Cluster.IsNone)
        {
            return progress.Oldest > Revision.None.Next
                ? (OpenPullStatus.TooOld, null)
                : (OpenPullStatus.Open, StoreProgress.FirstChain(progress.Cluster, progress.Position.History));
        }

        if (request.Position.History != progress.Position.History || request.Position.Log != progress.Position.Log)
        {
            return (OpenPullStatus.Diverged, request.Position.Revision <= progress.Position.Revision ? log.FindChain(request.Position.Revision) : null);
        }

        if (request.Position.Revision > progress.Position.Revision)
        {
            return (OpenPullStatus.SourceBehind, null);
        }

        if (request.Position.Revision.Next < progress.Oldest)
        {
            return (OpenPullStatus.TooOld, null);
        }

        if (log.FindChain(request.Position.Revision) is not { } chain)
        {
            // Of a whole log it should be there, and a child must not take a copy of what is damaged. A log with gaps need not have it: the
            // chains of the keyspaces tell, with the next record of each.
            return (progress.Subscription.IsAll ? OpenPullStatus.Unavailable : OpenPullStatus.Open, null);
        }

        return (chain == request.Chain ? OpenPullStatus.Open : OpenPullStatus.Diverged, chain);
    }

    /// <summary>The session of a request, which enters it next; null if it is not known.</summary>
    public PullSession? Find(NextPageRequest request)
    {
        lock (_gate)
        {
            return _byId.GetValueOrDefault(request.Session);
        }
    }

    /// <summary>How long a request waits for its turn before it breaks the session.</summary>
    public TimeSpan TurnTimeout => options.MaxWait + TimeSpan.FromSeconds(1);

    /// <summary>The answer to a request that gets no turn.</summary>
    public LogPage Lost(StoreProgress progress) => Header(PageStatus.SessionLost, progress, default);

    /// <summary>A request has its turn. Returns how long it waits at most for a record at the cursor; not at all if that is not positive.</summary>
    /// <param name="arrived">
    /// The wait counts from this timestamp: a request that spent it waiting for its turn must not wait again, or an idle session would run into the
    /// caller's time-out.
    /// </param>
    public TimeSpan BeginTurn(PullSession session, NextPageRequest request, long arrived)
    {
        session.Touch(request.Applied, time.GetTimestamp());
        return (request.MaxWait < options.MaxWait ? request.MaxWait : options.MaxWait) - time.GetElapsedTime(arrived);
    }

    /// <summary>How long a request pauses after that wait and before its page is read; zero for not at all.</summary>
    /// <param name="last">The revision of this source.</param>
    public TimeSpan Pause(PullSession session, NextPageRequest request, Revision last)
    {
        var pace = session.WasEmpty && request.Pace < EmptyPace ? EmptyPace : request.Pace;
        var pause = (pace < options.MaxPace ? pace : options.MaxPace) - time.GetElapsedTime(session.SentAt);
        return pause > TimeSpan.Zero && last.Value - session.Cursor.Value < options.PaceRecords ? pause : TimeSpan.Zero;
    }

    /// <summary>Reads the page of the request whose turn it is, and moves the cursor.</summary>
    public LogPage ReadPage(ISourceLog log, PullSession session, NextPageRequest request)
    {
        var maxBytes = Math.Clamp(request.MaxBytes, 1, options.MaxPageBytes);
        var from = session.Cursor;
        if (session.Copies != log.Progress.FullCopies || fence.IsReplaced)
        {
            // Another log does not continue the session's chain, and is not damaged for that. Asked again, the child is judged by what is here now.
            return Header(PageStatus.SessionLost, log.Progress, from);
        }

        if (!session.IsCoveredBy(log.Progress.Subscription))
        {
            // Pages from here on would lack what this node has let go, and nothing in them would show it.
            return Header(PageStatus.SessionLost, log.Progress, from);
        }

        if (log.Progress.Position.Revision < from)
        {
            var empty = Header(PageStatus.Ok, log.Progress, from);
            return session.Selection is null ? empty : empty.Sealed();
        }

        if (log.Progress.Oldest > from)
        {
            return Header(PageStatus.TooOld, log.Progress, from);
        }

        try
        {
            var records = new ByteWriter(Math.Min(maxBytes, 64 * 1024));
            if (session.Selection is not null)
            {
                var known = session.Chain;
                var end = log.ReadSelected(session, ref known, maxBytes, records);
                session.Move(end, known);
                session.WasEmpty = records.Length == 0;
                return (Header(PageStatus.Ok, log.Progress, from) with { To = end, Records = new(records.WrittenMemory), Chain = known ?? default }).Sealed();
            }

            var chain = session.Chain!.Value;
            var to = log.ReadPage(from, ref chain, maxBytes, records);
            session.Move(to, chain);
            return Header(PageStatus.Ok, log.Progress, from) with { To = to, Records = new(records.WrittenMemory) };
        }
        catch (StorageException e) when (e.Fault is StorageFault.Corrupt or StorageFault.Io)
        {
            return Header(PageStatus.SourceDamaged, log.Progress, from);
        }
    }

    /// <summary>A page that was read, as it is sent. The request leaves its session next.</summary>
    public LogPage Pack(PullSession session, LogPage page)
    {
        if (page.Status == PageStatus.Ok)
        {
            Interlocked.Add(ref _rawBytes, page.Records.Length);
            page = session.Compression?.Compress(page) ?? page;
            Interlocked.Add(ref _sentBytes, page.Records.Length);
        }

        session.SentAt = time.GetTimestamp();
        return page with { Path = session.TellPath(Path) };
    }

    private LogPage Header(PageStatus status, StoreProgress progress, Revision from) => new(
        status, progress.Cluster, progress.Position, progress.Oldest, clock.Now, clock.Age ?? TimeSpan.MaxValue, from, from, default);

    private void ForgetIdle()
    {
        foreach (var session in _sessions.Values.Where(session => time.GetElapsedTime(session.LastSeen) > options.SessionIdle).ToList())
        {
            _sessions.Remove(session.Child.Node);
            _byId.Remove(session.Id);
        }
    }
}
