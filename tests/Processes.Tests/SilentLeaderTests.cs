using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: regions do not wait for the heartbeats of their links when the leader falls silent. Method: real processes; SIGSTOP of the leader, whose
/// connections stay open, while each region replicates from it or from a follower.
/// </summary>
[Collection(Alone.Name)]
public sealed class SilentLeaderTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Writes_through_regions_and_session_reads_of_them_resume_within_four_seconds()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop);
        var leader = await cluster.LeaderAsync(Stop);
        var regions = cluster.Nodes.Layout.Nodes.Select(node => node.Node).Except(cluster.Nodes.Hubs).ToList();
        await using var first = cluster.Connect(Eventually.Deadline, regions[0]);
        await using var last = cluster.Connect(Eventually.Deadline, regions[^1]);
        await first.Catalog.CreateAsync("flags", cancellation: Stop);
        Task WriteAsync(string value) => Task.WhenAll(new[] { first, last }.Select(async (client, i) =>
        {
            await client.Keyspace("flags").PutAsync($"k{i}", value, cancellation: Stop);
            Assert.Equal(value, (await client.Keyspace("flags").GetAsync($"k{i}", cancellation: Stop))!.Text);
        }));

        // Until the regions write to the leader directly.
        for (var i = 0; i < 200; i++)
        {
            await WriteAsync($"{i}");
        }

        var upstreams = await Task.WhenAll(regions.Select(async region => (await cluster.StatusAsync(region, Stop)).Path[0].Value));
        cluster.Nodes.Pause(leader);
        try
        {
            var paused = TimeProvider.System.GetTimestamp();
            await WriteAsync("after");
            var took = TimeProvider.System.GetElapsedTime(paused);
            TestContext.Current.TestOutputHelper?.WriteLine($"{took.TotalSeconds:0.0} s; leader {leader}, upstreams {string.Join(", ", upstreams)}");
            Assert.InRange(took.TotalSeconds, 0, 4);
        }
        finally
        {
            cluster.Nodes.Resume(leader);
        }
    }
}
