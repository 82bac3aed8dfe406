namespace Quicksilver.Configuration;

/// <summary>Where a stream resumes.</summary>
/// <param name="Epoch">Changes with each load and each move to another ring. The lines of a second stream count only in its epoch.</param>
internal readonly record struct FollowedPosition(string Cursor, long Revision, int Epoch);

/// <summary>
/// The keys at one revision. Two streams add to it, and it hands whole revisions to its consumer, one call at a time. Safe for
/// concurrent use.
/// </summary>
internal sealed class FollowedState(SourcePlan plan, Func<KeyspaceState, Applied> consumer, FollowerReports reports, CancellationToken stop)
    : IDisposable
{
    /// <summary>Revisions that have already arrived are handed over together, up to this number.</summary>
    public const int MaxBatchedRevisions = 1_000;

    private readonly StateCache? _cache = plan.CacheFile is null ? null : new(plan);
    private readonly object _gate = new();

    // Under _gate. Invariant: _rows are exactly those at _position, also if the consumer rejected them.
    private RowSet _rows = new();
    private FollowedPosition _position;
    private KeyspaceState? _handed;
    private int _unpublished;
    private bool _isRejected;

    // Written under _gate.
    private volatile string? _problem;
    private long _served = -1;
    private long _firstRevision;
    private int _consumerThread;

    /// <summary>Of the newest revision that either stream has applied.</summary>
    public FollowedPosition Position
    {
        get
        {
            lock (_gate)
            {
                return _position;
            }
        }
    }

    /// <summary>The revision that the consumer uses; -1 for none.</summary>
    public long Served => Volatile.Read(ref _served);

    /// <summary>The last revision that the first stream has delivered.</summary>
    public long FirstRevision => Volatile.Read(ref _firstRevision);

    /// <inheritdoc cref="Applied.Problem"/>
    public string? Problem => _problem;

    public bool IsBatchFull => Volatile.Read(ref _unpublished) >= MaxBatchedRevisions;

    public bool IsCalledByConsumer => Volatile.Read(ref _consumerThread) == Environment.CurrentManagedThreadId;

    /// <summary>Before the streams start. The cached state stays in use if the first one from a node is rejected.</summary>
    public void ReadCache()
    {
        if (_cache?.Read() is { } cached)
        {
            cached.Rows.ToList().ForEach(_rows.Put);
            _position = new(cached.Cursor, cached.Revision, 0);
            Hand(cached);
        }
    }

    /// <summary>The first stream starts. Returns where it resumes, unless it loads.</summary>
    public FollowedPosition BeginFirst(bool isLoad)
    {
        lock (_gate)
        {
            Volatile.Write(ref _firstRevision, _position.Revision);
            return _position = _position with { Epoch = _position.Epoch + (isLoad ? 1 : 0) };
        }
    }

    public void Load(RowSet rows, string cursor, long revision)
    {
        lock (_gate)
        {
            (_rows, _position) = (rows, new(cursor, revision, _position.Epoch + 1));
            _unpublished++;
            Volatile.Write(ref _firstRevision, revision);
        }
    }

    /// <summary>False if the stream must start again from the current cursor.</summary>
    public bool ApplyFromFirst(WatchLine line)
    {
        lock (_gate)
        {
            if (line.IsMove)
            {
                // A move is the difference to the state that this stream has delivered.
                _position = _position with { Epoch = _position.Epoch + 1 };
                if (_firstRevision < _position.Revision)
                {
                    return false;
                }
            }

            Volatile.Write(ref _firstRevision, line.Revision);
            if (line.IsMove || line.Revision > _position.Revision || (line.Revision == _position.Revision && !line.HasChanges))
            {
                Apply(line);
            }

            return true;
        }
    }

    /// <summary>True if the line was new, and is applied.</summary>
    /// <param name="epoch">Of the position at which its stream began.</param>
    public bool ApplyFromSecond(WatchLine line, int epoch)
    {
        lock (_gate)
        {
            var isNew = epoch == _position.Epoch && line.Revision > _position.Revision;
            if (isNew)
            {
                Apply(line);
            }

            return isNew;
        }
    }

    private void Apply(WatchLine line)
    {
        line.ApplyTo(_rows);
        _position = _position with { Cursor = line.Cursor, Revision = line.Revision };
        _unpublished += line.HasChanges ? 1 : 0;
        if (_unpublished > 0)
        {
            return;
        }

        if (!_isRejected)
        {
            Volatile.Write(ref _served, line.Revision);
        }

        _handed = _handed is null ? null : _handed with { Cursor = line.Cursor, Revision = line.Revision };
        reports.OnProgress(line.Cursor, line.Revision);
    }

    /// <summary>Hands the applied revisions to the consumer. Returns the revision that it has been given.</summary>
    public long Publish()
    {
        lock (_gate)
        {
            if (_unpublished > 0 && !stop.IsCancellationRequested)
            {
                _unpublished = 0;
                HandAndCache(new(_position.Cursor, _position.Revision, _rows.Snapshot()));
            }

            return _position.Revision;
        }
    }

    /// <summary>Changes the consumer between two states, and then hands it the newest one again.</summary>
    public void ApplyAgain(Action change) => ApplyAgainIf(() =>
    {
        change();
        return true;
    });

    /// <summary>Asks the consumer between two states, and hands it the newest one again if it says so.</summary>
    public void ApplyAgainIf(Func<bool> isWanted)
    {
        lock (_gate)
        {
            if (isWanted() && _handed is { } state)
            {
                HandAndCache(state);
            }
        }
    }

    private void HandAndCache(KeyspaceState state)
    {
        if (Hand(state) is { InUse: { } inUse, IsCached: true })
        {
            _cache?.Offer(new(state.Cursor, state.Revision, inUse));
        }
    }

    private Applied Hand(KeyspaceState state)
    {
        _handed = state;
        reports.OnHanding(state);
        Volatile.Write(ref _consumerThread, Environment.CurrentManagedThreadId);
        try
        {
            var applied = consumer(state with { IsTested = reports.IsTested });
            (_problem, _isRejected) = (applied.Problem, applied.InUse is null);
            if (!_isRejected)
            {
                Volatile.Write(ref _served, state.Revision);
            }

            reports.OnHanded(applied);
            return applied;
        }
        finally
        {
            Volatile.Write(ref _consumerThread, 0);
        }
    }

    /// <summary>Writes the cache.</summary>
    public void Dispose() => _cache?.Dispose();
}
