using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>
/// Awaited, goes on behind what the thread pool has been given before. A forced yield of a task goes to the front: callers that were answered a moment
/// ago would come back too late for the next call, and each call would carry half of them.
/// </summary>
internal readonly struct PoolYield : ICriticalNotifyCompletion
{
    public bool IsCompleted => false;

    public PoolYield GetAwaiter() => this;

    public void GetResult()
    {
        // Nothing to return.
    }

    public void OnCompleted(Action continuation) => ThreadPool.QueueUserWorkItem(static next => next(), continuation, preferLocal: false);

    public void UnsafeOnCompleted(Action continuation) => ThreadPool.UnsafeQueueUserWorkItem(static next => next(), continuation, preferLocal: false);
}
