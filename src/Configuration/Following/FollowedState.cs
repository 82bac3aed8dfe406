using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>Hands the states of a source to its consumer, one call at a time, and caches what that uses. Safe for concurrent use.</summary>
internal sealed class FollowedState(Func<KeyspaceState, Applied> consumer, FollowerReports reports, CacheFile? cache) : IDisposable
{
    private readonly object _gate = new();

    // Under _gate. The newest state, also if the consumer has rejected it.
    private KeyspaceState? _handed;
    private WatchCursor _cursor;
    private bool _isRejected;

    // Written under _gate.
    private volatile string? _problem;
    private long _served = -1;
    private int _consumerThread;

    /// <summary>The revision that the consumer uses; -1 for none.</summary>
    public long Served => Volatile.Read(ref _served);

    /// <inheritdoc cref="Applied.Problem"/>
    public string? Problem => _problem;

    public bool IsCalledByConsumer => Volatile.Read(ref _consumerThread) == Environment.CurrentManagedThreadId;

    /// <summary>Returns the cursor of the file, or null. Its state stays in use if the first one from a node is rejected.</summary>
    public WatchCursor? ReadCache()
    {
        if (cache?.Read(CachedState.Read) is not { } cached)
        {
            return null;
        }

        var rows = new RowSet();
        foreach (var row in cached.Rows)
        {
            rows.Put(row);
        }

        lock (_gate)
        {
            Hand(new(cached.Cursor.ToString(), cached.Cursor.Position.Revision.Value, rows.Snapshot()));
            return _cursor = cached.Cursor;
        }
    }

    public void Publish(WatchCursor cursor, KeyspaceState state)
    {
        lock (_gate)
        {
            _cursor = cursor;
            HandAndCache(state);
        }
    }

    /// <summary>The newest state is also the one of a later cursor.</summary>
    public void Advance(WatchCursor cursor)
    {
        lock (_gate)
        {
            var isMove = cursor.Keyspace != _cursor.Keyspace;
            (_cursor, _handed) = (cursor, _handed! with { Cursor = cursor.ToString(), Revision = cursor.Position.Revision.Value });
            if (!_isRejected)
            {
                Volatile.Write(ref _served, _handed.Revision);
            }

            reports.OnProgress(_handed.Cursor, _handed.Revision, isMove);
        }
    }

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
        if (Hand(state) is { InUse: { } inUse, IsCached: true } && new CachedState(_cursor, inUse) is var cached)
        {
            cache?.Offer(() => cached.Write);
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
    public void Dispose() => cache?.Dispose();
}
