namespace Quicksilver.Replica;

/// <summary>
/// Wakes many watches in batches, each behind the work that the thread pool has by then. All at once would delay other calls, and also the
/// sends of the first watches, so that each would need a buffer of its own. Safe for concurrent use.
/// </summary>
internal sealed class WakeQueue : IThreadPoolWorkItem
{
    public const int BatchSize = 64;

    private readonly Lock _gate = new();
    private readonly Queue<WaitingWatch> _watches = [];

    public void Add(WaitingWatch watch)
    {
        lock (_gate)
        {
            _watches.Enqueue(watch);
            if (_watches.Count == 1)
            {
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            }
        }
    }

    /// <summary>Invariant: it is in the pool's queue exactly once while there are watches.</summary>
    public void Execute()
    {
        lock (_gate)
        {
            for (var i = 0; i < BatchSize && _watches.TryDequeue(out var watch); i++)
            {
                watch.Wake();
            }

            if (_watches.Count > 0)
            {
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            }
        }
    }
}
