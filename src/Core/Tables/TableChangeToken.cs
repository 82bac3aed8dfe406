using Microsoft.Extensions.Primitives;

namespace Quicksilver.Core;

/// <summary>The token for the next change of a table. Each callback runs where it was registered, as a listener does.</summary>
/// <param name="onFailed">Gets the exception of a callback.</param>
internal sealed class TableChangeToken(Action<Exception> onFailed, CancellationToken change) : IChangeToken
{
    public bool HasChanged => change.IsCancellationRequested;

    public bool ActiveChangeCallbacks => true;

    public IDisposable RegisterChangeCallback(Action<object?> callback, object? state)
    {
        var scheduler = TaskScheduler.Current;
        if (scheduler == TaskScheduler.Default)
        {
            return change.UnsafeRegister(callback, state);
        }

        var subscription = new TableSubscription();
        var registration = change.UnsafeRegister(unused => _ = subscription.RunOn(scheduler, Call), null);
        subscription.Ended.UnsafeRegister(_ => registration.Unregister(), null);
        return subscription;

        Task Call()
        {
            try
            {
                callback(state);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                onFailed(e);
            }

            return Task.CompletedTask;
        }
    }
}
