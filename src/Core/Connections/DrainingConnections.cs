namespace Quicksilver.Core;

/// <summary>Connections that are not used any more. Each is kept while calls may be on it, and then closed. Safe for concurrent use.</summary>
internal sealed class DrainingConnections(TimeProvider time) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly HashSet<Task> _closing = [];
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Takes a connection over, and closes it after a while.</summary>
    /// <param name="keepFor">Longer than any call that is on it may take; zero where it carries none.</param>
    public void Add(IAsyncDisposable connection, TimeSpan keepFor)
    {
        var closing = CloseAsync(connection, keepFor);
        lock (_gate)
        {
            _closing.Add(closing);
        }

        _ = closing.ContinueWith(
            ended =>
            {
                // The connection is not used: its exceptions concern nobody.
                _ = ended.Exception;
                lock (_gate)
                {
                    _closing.Remove(ended);
                }
            },
            CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    private async Task CloseAsync(IAsyncDisposable connection, TimeSpan keepFor)
    {
        await Task.Delay(keepFor, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await connection.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Closes all of them now. Nothing may be added any more.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task[] closing;
        lock (_gate)
        {
            closing = [.. _closing];
        }

        await Task.WhenAll(closing).ConfigureAwait(false);
        _stop.Dispose();
    }
}
