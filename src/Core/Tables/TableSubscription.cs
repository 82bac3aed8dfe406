namespace Quicksilver.Core;

/// <summary>The registration of a listener or a callback of a table.</summary>
internal sealed class TableSubscription : IDisposable
{
    private readonly CancellationTokenSource _ended = new();

    public CancellationToken Ended => _ended.Token;

    /// <summary>
    /// Makes one call on the scheduler of the code that has registered it. In a grain, that is the scheduler of its activation,
    /// which runs one piece of the grain's code at a time. A call that still waits there when the subscription ends is dropped.
    /// </summary>
    public Task RunOn(TaskScheduler scheduler, Func<Task> call) => scheduler == TaskScheduler.Default
        ? call()
        : Task.Factory.StartNew(
            () => _ended.IsCancellationRequested ? Task.CompletedTask : call(),
            CancellationToken.None, TaskCreationOptions.DenyChildAttach, scheduler).Unwrap();

    public void Dispose() => _ended.Cancel();
}
