[assembly: AssemblyFixture(typeof(Quicksilver.Processes.Tests.SharedProcessCluster))]

namespace Quicksilver.Processes.Tests;

/// <summary>
/// One cluster of real processes for all tests that leave it as they found it: three hub nodes, and the regions eu and us with a node each.
/// Started when the first test asks for it: a process costs seconds of the processor before it does anything.
/// </summary>
public sealed class SharedProcessCluster : IAsyncDisposable
{
    /// <summary>Collection of the tests that use it: one at a time, because they end its processes.</summary>
    public const string Collection = "shared cluster";

    private Task<ProcessCluster>? _cluster;

    /// <summary>The cluster, with all its nodes running, whatever a failed test has left behind.</summary>
    public async Task<ProcessCluster> ReadyAsync(CancellationToken stop)
    {
        // A start that failed is tried again; one that took too long would take each of the tests as long.
        if (_cluster is null or { Exception.InnerException: not TimeoutException })
        {
            _cluster = ProcessCluster.StartAsync(CancellationToken.None);
        }

        var cluster = await _cluster;
        cluster.StartEnded();
        await cluster.ReadyAsync(stop);
        return cluster;
    }

    public async ValueTask DisposeAsync()
    {
        if (_cluster is { IsCompletedSuccessfully: true })
        {
            await (await _cluster).DisposeAsync();
        }
    }
}
