using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster.Tests;
using Quicksilver.Contracts;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>Development clusters of today's build on data of released ones, each started where a test asks for it first, and shared from then on.</summary>
public sealed class OpenedData : IAsyncDisposable
{
    private readonly Dictionary<string, Task<Opened>> _opened = [];

    /// <param name="Build">The data of the release, without its programs.</param>
    /// <param name="Verification">How all nodes compared before anything was written.</param>
    /// <param name="Nodes">What they said of themselves then.</param>
    /// <param name="First">The first write.</param>
    public sealed record Opened(ReleasedBuild Build, DevelopmentProcess Cluster, Verification Verification, IReadOnlyList<NodeStatus> Nodes, CommitResult First);

    public Task<Opened> OfAsync(string build, CancellationToken stop)
    {
        lock (_opened)
        {
            return _opened.TryGetValue(build, out var opened) ? opened : _opened[build] = OpenAsync(build, stop);
        }
    }

    private static async Task<Opened> OpenAsync(string name, CancellationToken stop)
    {
        var build = ReleasedBuild.DataOf(name);
        var cluster = new DevelopmentProcess();
        try
        {
            return await OpenAsync(build, cluster, stop);
        }
        catch
        {
            // Nobody else has them yet.
            await cluster.DisposeAsync();
            build.Dispose();
            throw;
        }
    }

    private static async Task<Opened> OpenAsync(ReleasedBuild build, DevelopmentProcess cluster, CancellationToken stop)
    {
        build.CopyData(cluster.Directory.Sub("data"));
        await cluster.StartAsync(stop);
        var inspector = new ClusterInspector([cluster.Gateway("hub"), cluster.Gateway("eu"), cluster.Gateway("us")], TimeProvider.System, NullLoggerFactory.Instance) { Timeout = Eventually.Deadline };

        // Each node has some seconds to answer, and the regions may not have had the time yet to connect to the hub. Nothing is written meanwhile.
        var verification = await Eventually.AnswerAsync(
            () => inspector.VerifyAsync(stop), "three nodes that can be compared", stop, seen => seen.Nodes.Count == 3 && seen.Nodes.All(node => node.Problem is null));
        var nodes = (await Eventually.AnswerAsync(() => inspector.StatusAsync(stop), "the state of three nodes", stop, seen => seen.Nodes.Count == 3)).Nodes;
        await using var client = cluster.Connect("hub", Eventually.Deadline);
        return new(build, cluster, verification, nodes, await client.Catalog.CreateAsync("first", cancellation: stop));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var opened in _opened.Values)
        {
            if (opened.IsCompletedSuccessfully)
            {
                var (build, cluster, _, _, _) = await opened;
                await cluster.DisposeAsync();
                build.Dispose();
            }
        }
    }
}
