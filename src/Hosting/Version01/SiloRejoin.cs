namespace Quicksilver.Hosting;

/// <summary>Replaces the silo of a node by one with a new generation, after nodes of version 0.1 have declared it dead.</summary>
internal static class SiloRejoin
{
    /// <summary>How long a silo that is replaced may take to stop.</summary>
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(2);

    public static async Task RunAsync(NodeSilo silo, SiloFault fault, TimeProvider time, CancellationToken cancellation)
    {
        try
        {
            using var limit = new CancellationTokenSource(StopLimit, time);
            await silo.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await silo.DisposeAsync();
            await silo.StartAsync(cancellation);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            // A node without a gateway must not pass for one that runs.
            fault.OnFatalException(exception: e);
            throw;
        }
    }
}
