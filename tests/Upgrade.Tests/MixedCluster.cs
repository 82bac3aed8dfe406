using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Processes.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>A hub of three and a region, of which each node is of the last release or of today's.</summary>
internal sealed class MixedCluster : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, ReleasedBuild?> _builds;

    private MixedCluster(ProcessCluster cluster, ConcurrentDictionary<string, ReleasedBuild?> builds) => (Cluster, _builds) = (cluster, builds);

    public ProcessCluster Cluster { get; }

    /// <summary>Starts all nodes as a released build.</summary>
    /// <param name="killed">The release whose killed hub the members continue; null for a new hub.</param>
    public static async Task<MixedCluster> StartAsync(
        ReleasedBuild build, int replicas, CancellationToken stop, bool isSecured = false, string? killed = null)
    {
        var builds = new ConcurrentDictionary<string, ReleasedBuild?>();
        var cluster = await ProcessCluster.StartAsync(
            stop, regions: ["eu"], replicasPerRegion: replicas, under: node => builds.GetOrAdd(node, build)?.InPlaceOfNode ?? [],
            place: killed is null ? null : RecordedHubTests.AtRecordedAddresses,
            prepare: nodes =>
            {
                if (killed is not null)
                {
                    ReleasedBuild.Unpack(killed, "killed", Path.GetDirectoryName(nodes.DataOf("hub-0"))!);
                }

                nodes.Layout.Nodes.Where(_ => isSecured).ToList().ForEach(node => nodes.Secure(node.Node));
                return Task.CompletedTask;
            });
        Assert.Equal(cluster.Nodes.Layout.Nodes.Count, builds.Count);
        return new(cluster, builds);
    }

    /// <summary>Whether a node runs today's build.</summary>
    public bool IsUpgraded(string node) => _builds[node] is null;

    /// <summary>Starts a node that does not run.</summary>
    /// <param name="build">The released build; null for today's.</param>
    public void Start(string node, ReleasedBuild? build)
    {
        _builds[node] = build;
        Cluster.Start(node);
    }

    /// <summary>Starts <c>qs</c> against a node.</summary>
    /// <param name="build">The released build; null for today's.</param>
    public ChildProcess StartQs(ReleasedBuild? build, string node, params string[] args)
    {
        string[] certificate = Cluster.Nodes[node].Certificate is null ? [] : ["--certificate", Cluster.Nodes.Administrator];
        return build?.Start("qs", [.. args, "--gateway", Cluster.Nodes[node].Gateway, .. certificate]) ?? Cluster.StartQs(node, args);
    }

    public override string ToString() => $"upgraded {string.Join(" ", _builds.Keys.Where(IsUpgraded).Order(StringComparer.Ordinal))}";

    /// <summary>A session at the hub, and one in the region.</summary>
    public Task<Load> LoadAsync(CancellationToken stop) => Load.StartAsync([Connect("hub"), Connect("eu")], stop);

    /// <summary>With the gateways of a region first, and those of the hub after them, as applications are told to.</summary>
    private QuicksilverClient Connect(string region) => Cluster.Connect(
        ChildProcess.Limit,
        [.. Cluster.Nodes.Layout.Nodes.Where(node => node.Region == region || node.Region == "hub").OrderBy(node => node.Region != region).Select(node => node.Node)]);

    /// <summary>
    /// Stops a node in order and starts it as another build; waits, as an operator does, until it says that it is ready. No call waits for that.
    /// </summary>
    /// <param name="build">The released build; null for today's.</param>
    public async Task ReplaceAsync(string node, ReleasedBuild? build, Load load, CancellationToken stop)
    {
        var start = TimeProvider.System.GetTimestamp();
        await Cluster.Nodes.StopAsync(node, stop);
        var stopped = TimeProvider.System.GetElapsedTime(start);
        await load.ProgressAsync(stop);
        Start(node, build);
        await Cluster.ReadyAsync(stop);
        var ready = TimeProvider.System.GetElapsedTime(start);

        // The load goes through what the change has left behind, before the next one.
        await load.ProgressAsync(stop);
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{node} is {build?.Name ?? "today's"}: stopped in {stopped.TotalSeconds:0.0} s, ready after {ready.TotalSeconds:0.0} s, {load.Written} writes");
    }

    /// <summary>The last step of an upgrade, after which there is no way back.</summary>
    public async Task FinishAsync(Load load, CancellationToken stop)
    {
        var (code, said) = await Cluster.HubAsync("hub-0", [.. Cluster.Nodes.Hubs], stop, "upgrade");
        Assert.True(code == 0, said);
        await load.ProgressAsync(stop);
    }

    /// <summary>Ends the load. No call was held up for long, and all nodes are equal and have every write that was acknowledged.</summary>
    public async Task EndAsync(Load load, CancellationToken stop)
    {
        var longest = await load.StopAsync();
        Assert.True(longest < Eventually.Deadline, $"A call took {longest}.");
        var at = await Cluster.EqualAsync(stop);
        await using var client = Connect("eu");
        await load.IsThereAsync(client, stop);
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{load.Written} writes and as many reads, the longest call {longest.TotalSeconds:0.0} s; equal at revision {at}");
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();
}
