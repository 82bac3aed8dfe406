using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Processes.Tests;
using Quicksilver.Contracts;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>Development clusters of today's build on data of released ones, each started where a test asks for it first, and shared from then on.</summary>
public sealed class OpenedData : IAsyncDisposable
{
    private readonly Dictionary<string, Task<Opened>> _opened = [];

    /// <param name="Build">The data of the release, without its programs.</param>
    /// <param name="Verification">How all nodes compared before anything was written.</param>
    /// <param name="Nodes">What they said of themselves when the hub had raised its level.</param>
    /// <param name="First">The first write.</param>
    internal sealed record Opened(ReleasedBuild Build, DevelopmentProcess Cluster, Verification Verification, IReadOnlyList<NodeStatus> Nodes, CommitResult First);

    internal Task<Opened> OfAsync(string build, CancellationToken stop)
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
        var nodes = (await Eventually.AnswerAsync(
            () => inspector.StatusAsync(stop), "three nodes and a raised hub", stop,
            seen => seen.Nodes.Count == 3 && seen.Nodes.Any(node => node.FeatureLevel >= Core.FeatureLevels.Baseline))).Nodes;
        await using var client = cluster.Connect("hub", Eventually.Deadline);
        return new(build, cluster, verification, nodes, await client.Catalog.CreateAsync("first", cancellation: stop));
    }

    /// <summary>Stops a cluster that no other test is expected to need. The tests of a class run one after another.</summary>
    public async Task CloseAsync(string name)
    {
        if (_opened.Remove(name, out var opened) && opened.IsCompletedSuccessfully)
        {
            var (build, cluster, _, _, _) = await opened;
            await cluster.DisposeAsync();
            build.Dispose();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _opened.Keys.ToList())
        {
            await CloseAsync(name);
        }
    }
}
