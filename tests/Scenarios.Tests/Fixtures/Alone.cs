using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>For tests that measure time or listen to the whole process: they run when no other does.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}

/// <summary>For tests that cut networks or stop nodes: one after the other, on one cluster, beside tests of other collections.</summary>
[CollectionDefinition(Name)]
public sealed class Faults : ICollectionFixture<CuttableCluster>
{
    public const string Name = "faults";
}

/// <summary>
/// A cluster whose regions reach the hub through networks that tests cut. Each uses keyspaces of its own and leaves the networks healed. Links
/// notice a silent network within <see cref="Silence"/>, so that a test does not wait for the seconds that a deployment has.
/// </summary>
public sealed class CuttableCluster : IAsyncLifetime
{
    /// <summary>Two heartbeats in a row are missed: still far more than a busy machine holds up an answer.</summary>
    public static readonly TimeSpan Silence = 2 * (HeartbeatPeriod + HeartbeatTimeout);

    private LiveCluster? _cluster;

    public static TimeSpan HeartbeatPeriod => TimeSpan.FromMilliseconds(200);

    public static TimeSpan HeartbeatTimeout => TimeSpan.FromMilliseconds(800);

    public LiveCluster Cluster => _cluster!;

    public async ValueTask InitializeAsync() => _cluster = await LiveCluster.StartAsync(CancellationToken.None, proxied: true, change: static settings => settings with
    {
        Link = settings.Link with { HeartbeatPeriod = HeartbeatPeriod, HeartbeatTimeout = HeartbeatTimeout },
    });

    public ValueTask DisposeAsync() => _cluster!.DisposeAsync();

    /// <summary>
    /// The cluster as a test expects it, also after one that failed half way: networks open, all nodes as they were at first, and both regions pulling and
    /// level with the hub.
    /// </summary>
    public async Task<LiveCluster> HealedAsync(CancellationToken stop)
    {
        string[] regions = ["eu", "us"];
        Array.ForEach(regions, region => Cluster.Network(region).Heal());
        await Cluster.RestoreAsync(stop);
        foreach (var region in regions)
        {
            await Eventually.TrueAsync(() => Cluster[region].Status.State == "pulling", $"{region} pulling again", stop);
            await Cluster.LevelAsync(region, stop);
        }

        return Cluster;
    }
}
