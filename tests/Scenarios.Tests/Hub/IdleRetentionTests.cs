using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the change log ages without a write. Method: a hub of three that is low on disk and loses its leader,
/// a region, and time that the test skips.
/// </summary>
public sealed class IdleRetentionTests
{
    private const long MinFreeBytes = 1L << 30;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_and_replicas_truncate_their_logs_without_a_write_after_a_change_of_leader()
    {
        var (time, free) = (new ShiftedTime(), 100 * MinFreeBytes);
        await using var cluster = LiveCluster.Create(hubs: 3, proxied: false, settings => settings with
        {
            Retention = new() { MaxAge = TimeSpan.FromMinutes(4), MinRecords = 1, Period = TimeSpan.FromMilliseconds(50) },
            MinFreeDiskBytes = MinFreeBytes, FreeBytes = () => free,
        });
        cluster.Time = time;
        List<string> nodes = [.. cluster.Hubs, "eu"];
        await Task.WhenAll(nodes.Select(node => Task.Run(() => cluster.StartAsync(node, Stop), Stop)));
        await using var client = cluster.Connect("eu");
        await client.Catalog.CreateAsync("burst", cancellation: Stop);
        await client.Keyspace("burst").PutAsync("key", "1", cancellation: Stop);
        var last = (await client.Keyspace("burst").PutAsync("key", "2", cancellation: Stop)).Revision;
        await cluster.LevelAsync("eu", Stop);

        free = 1;
        var first = await cluster.LeaderAsync(Stop);
        await cluster.StopAsync(first);
        nodes.Remove(first);
        await cluster.LeaderAsync(Stop);
        Assert.All(nodes, node => Assert.Equal(1, cluster[node].Status.Oldest.Value));

        time.Skipped = TimeSpan.FromMinutes(6);
        await Eventually.TrueAsync(
            () => nodes.TrueForAll(node => cluster[node].Status.Oldest == last), "truncated logs", Stop,
            found: () => string.Join(", ", nodes.Select(node => $"{node}: {cluster[node].Status.Oldest}")));
        Assert.All(nodes, node => Assert.Equal(last, cluster[node].Status.Position.Revision));
    }
}
