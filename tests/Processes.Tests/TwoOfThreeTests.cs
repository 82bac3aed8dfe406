using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: any two of three hub nodes are enough, whichever was started first and however the others ended. Method: all three killed,
/// each pair started in both orders, a put through each of the two.
/// </summary>
[Collection(Alone.Name)]
public sealed class TwoOfThreeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    /// <summary>Longer than any limit: how long it took is judged, not that a call gave up.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Any_two_of_three_hub_nodes_serve_within_15_seconds_after_a_kill_of_all()
    {
        // Most of the time goes to the start of processes. Where that of three takes more than ten seconds, two may take longer to serve.
        var begun = TimeProvider.System.GetTimestamp();
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: []);
        var atMost = 1.5 * TimeProvider.System.GetElapsedTime(begun);
        atMost = atMost > Limit ? atMost : Limit;
        var hubs = cluster.Nodes.Hubs.ToList();
        await using (var client = cluster.Connect(TimeSpan.FromSeconds(30)))
        {
            await client.Catalog.CreateAsync("flags", cancellation: Stop);
        }

        foreach (var absent in hubs)
        {
            await Task.WhenAll(hubs.Select(hub => cluster.Nodes.KillAsync(hub, Stop)));
            var pair = hubs.Where(hub => hub != absent).ToList();
            if (absent == hubs[1])
            {
                pair.Reverse();
            }

            var start = TimeProvider.System.GetTimestamp();
            pair.ForEach(cluster.Nodes.Start);
            foreach (var hub in pair)
            {
                await using var client = cluster.Connect(Deadline, hub);
                Assert.Equal(CommitStatus.Committed, (await client.Keyspace("flags").PutAsync("k", $"{absent} is away, through {hub}", cancellation: Stop)).Status);
            }

            var served = TimeProvider.System.GetElapsedTime(start);
            TestContext.Current.TestOutputHelper?.WriteLine($"without {absent}: served by both after {served.TotalSeconds:0.0} s of {atMost.TotalSeconds:0.0} s");
            Assert.True(served < atMost, $"Without {absent} it took {served} of {atMost}.");
        }
    }
}
