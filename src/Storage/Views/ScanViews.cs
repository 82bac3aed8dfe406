using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// The Views from just before the latest bulk transactions, in which the scans that were under way can finish. A View holds back
/// compaction and the deletion of log files, so they are few, and go soon. Safe for concurrent use.
/// </summary>
internal sealed class ScanViews(DiskSpace disk, TimeProvider time) : IDisposable
{
    /// <summary>The one that has been unused for the longest makes room for a new one.</summary>
    internal const int MaxViews = 16;

    /// <summary>A View goes if no page has used it for so long.</summary>
    internal static readonly TimeSpan MaxIdle = TimeSpan.FromMinutes(5);

    /// <summary>A View goes at this age, even if a scan still uses it.</summary>
    internal static readonly TimeSpan MaxAge = TimeSpan.FromHours(1);

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    /// <summary>In the order of their transactions.</summary>
    private readonly List<Held> _held = [];
    private ITimer? _timer;
    private bool _isDisposed;

    /// <summary>Must be called before the transaction is published. It takes a reference of its own.</summary>
    /// <param name="commit">The revision of the bulk transaction.</param>
    public void Keep(KeyspaceId keyspace, Revision commit, View before)
    {
        lock (_gate)
        {
            // The other nodes of a shard do not keep the values that stubs of an old View refer to.
            if (_isDisposed || before.Progress.HasStubs || disk.Room != DiskRoom.Enough || !before.TryAcquire())
            {
                return;
            }

            // A batch that was staged and then discarded has left its View under the same revision.
            var evicted = _held.Find(held => held.Commit == commit) ?? (_held.Count == MaxViews ? _held.MinBy(held => held.UsedAt) : null);
            _held.Add(new(keyspace, commit, before, time.GetTimestamp()));
            Release(held => held == evicted);
            _timer ??= time.CreateTimer(_ => ReleaseOld(), null, CheckPeriod, CheckPeriod);
        }
    }

    /// <summary>The oldest View that was kept for a bulk transaction after a revision, or null. The caller disposes it.</summary>
    public View? Acquire(KeyspaceId keyspace, Revision after, out Revision commit)
    {
        commit = default;
        lock (_gate)
        {
            if (_held.Find(held => held.Keyspace == keyspace && held.Commit > after) is not { } found || !found.View.TryAcquire())
            {
                return null;
            }

            (commit, found.UsedAt) = (found.Commit, time.GetTimestamp());
            return found.View;
        }
    }

    /// <summary>For a store whose database or history is replaced.</summary>
    public void Clear() => Release(_ => true);

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Clear();
        }
    }

    private void ReleaseOld() => Release(held =>
        disk.Room != DiskRoom.Enough || time.GetElapsedTime(held.UsedAt) >= MaxIdle || time.GetElapsedTime(held.KeptAt) >= MaxAge);

    private void Release(Predicate<Held> isOver)
    {
        lock (_gate)
        {
            foreach (var held in _held.FindAll(isOver))
            {
                _held.Remove(held);
                held.View.Dispose();
            }

            if (_held.Count == 0)
            {
                _timer?.Dispose();
                _timer = null;
            }
        }
    }

    private sealed class Held(KeyspaceId keyspace, Revision commit, View view, long keptAt)
    {
        public KeyspaceId Keyspace => keyspace;

        public Revision Commit => commit;

        public View View => view;

        public long KeptAt { get; } = keptAt;

        public long UsedAt { get; set; } = keptAt;
    }
}
