using Orleans.Runtime;

namespace Quicksilver.Hosting;

/// <summary>
/// The failure of a silo that it cannot go on from. Orleans would end the process at once, with an exit code
/// of the runtime, and the store open. This node ends in order.
/// </summary>
internal sealed class SiloFault : IFatalErrorHandler
{
    private readonly TaskCompletionSource<Exception> _fault = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the first one.</summary>
    public Task<Exception> Fault => _fault.Task;

    public bool IsUnexpected(Exception exception) => true;

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
        _fault.TrySetResult(new SiloEndedException(
            $"The Orleans silo of this node failed: {exception?.Message ?? context}. Restart the node, and report it if it repeats."));
}

/// <summary>The silo of a node ended by itself.</summary>
internal sealed class SiloEndedException(string message) : Exception(message);
