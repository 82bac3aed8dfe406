using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a dashboard that is looked at costs a node next to nothing. Method: the processor time of this process, with a cluster of three nodes in it,
/// while nobody looks and while somebody does each second.
/// </summary>
[Collection(Alone.Name)]
public sealed class OverviewCostTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_look_each_second_costs_a_node_less_than_a_hundredth_of_a_processor()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var reader = new OverviewReader([cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance);
        var (idle, watched) = (double.MaxValue, double.MaxValue);

        // The first looks are made of code that has to be compiled; the least of several periods is what has no other work in it.
        await MeasureAsync(() => reader.LookAsync(Stop));
        for (var i = 0; i < Soak.Rounds(2); i++)
        {
            watched = Math.Min(watched, await MeasureAsync(() => reader.LookAsync(Stop)));

            await ForgottenAsync(cluster);
            idle = Math.Min(idle, await MeasureAsync(() => Task.CompletedTask));
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"Processor of three nodes and the reader: {idle:P2} while nobody looks, {watched:P2} with a look each second.");
        Assert.InRange(watched - idle, -1, 0.03);
    }

    /// <summary>Waits until no node believes any more that somebody looks.</summary>
    private static async Task ForgottenAsync(LiveCluster cluster)
    {
        foreach (var node in new[] { "hub", "eu", "us" })
        {
            await using var link = new GatewayLink(new() { Gateways = [cluster.Gateway(node)] }, TimeProvider.System, NullLoggerFactory.Instance);
            link.Start();
            var overview = (await link.ConnectAsync(TimeSpan.FromSeconds(60), Stop)).Grains.GetGrain<IOverviewGrain>(0);
            await Eventually.TrueAsync(async () => (await overview.Wanted()).Next > TimeSpan.FromSeconds(10), $"{node} that nobody looks at", Stop);
        }
    }

    /// <summary>The share of a processor that this process takes for 10 s.</summary>
    private static async Task<double> MeasureAsync(Func<Task> eachSecond)
    {
        var (start, begun) = (Environment.CpuUsage.TotalTime, TimeProvider.System.GetTimestamp());
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), TimeProvider.System);
        for (var i = 0; i < 10; i++)
        {
            await eachSecond();
            await timer.WaitForNextTickAsync(Stop);
        }

        return (Environment.CpuUsage.TotalTime - start) / TimeProvider.System.GetElapsedTime(begun);
    }
}
