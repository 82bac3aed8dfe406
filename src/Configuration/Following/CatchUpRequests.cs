using System.Diagnostics.CodeAnalysis;

namespace Quicksilver.Configuration;

/// <summary>
/// Callers that wait until a follower has what its node had at their call. A stream cannot tell whether changes are still in
/// flight, so each request interrupts it, and is completed by a stream that started later. Any thread may add; the other members
/// are for the loop of the follower.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer or links holds no resources.")]
internal sealed class CatchUpRequests
{
    private readonly List<Request> _requests = [];
    private CancellationTokenSource? _interrupt;
    private bool _isReloadWanted;

    /// <summary>A request that no caller waits for.</summary>
    public void Reload()
    {
        lock (_requests)
        {
            _isReloadWanted = true;
            _ = _interrupt?.CancelAsync();
        }
    }

    /// <summary>Ends the current stream. The next one resumes at its cursor.</summary>
    public void Interrupt()
    {
        lock (_requests)
        {
            _ = _interrupt?.CancelAsync();
        }
    }

    /// <param name="revision">The state must also be at least this new.</param>
    public async Task WaitAsync(long revision, TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        var request = new Request(revision);
        try
        {
            Task interrupted;
            lock (_requests)
            {
                _requests.Add(request);

                // Not Cancel: the loop would continue on the thread of the caller.
                interrupted = _interrupt?.CancelAsync() ?? Task.CompletedTask;
            }

            await Task.WhenAll(interrupted, request.Done.Task).WaitAsync(timeout, time, cancellation).ConfigureAwait(false);
        }
        finally
        {
            lock (_requests)
            {
                _requests.Remove(request);
            }
        }
    }

    /// <summary>Called before each stream. True if there are new requests, for which it must load the keys again.</summary>
    /// <param name="interrupt">Is cancelled by the next request.</param>
    public bool StartStream(out CancellationToken interrupt)
    {
        lock (_requests)
        {
            _interrupt = new();
            interrupt = _interrupt.Token;
            var hasNew = _isReloadWanted || _requests.Exists(request => !request.HasStream);
            _isReloadWanted = false;
            _requests.ForEach(request => request.HasStream = true);
            return hasNew;
        }
    }

    /// <summary>The consumer has been given the state of the current stream.</summary>
    public void Reached(long revision)
    {
        lock (_requests)
        {
            foreach (var request in _requests)
            {
                if (request.HasStream && request.Revision <= revision)
                {
                    request.Done.TrySetResult();
                }
            }
        }
    }

    private sealed class Request(long revision)
    {
        public long Revision => revision;

        public bool HasStream { get; set; }

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
