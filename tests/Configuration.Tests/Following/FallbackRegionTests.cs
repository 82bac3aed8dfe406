using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a node of another region delivers changes while the application's own node is in trouble, but does not undo a pause.
/// Method: an application in the region eu that names the node of us as its fallback.
/// </summary>
public sealed class FallbackRegionTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_paused_region_stays_paused_for_its_application()
    {
        await using var cluster = await StartClusterAsync();
        await using var fallback = new TcpProxy(cluster.HttpPort("us"));
        using var app = await StartApplicationAsync($"127.0.0.1:{cluster.HttpPort("eu")}", fallback.Address);
        await QsAsync(cluster, "replication pause --region eu");

        // The size shows when the fallback has sent the change. The application then has the time of two more answers to use it.
        var expected = fallback.BytesToClients + 10_000;
        await QsAsync(cluster, $"put shop Title {new string('x', 10_000)}");
        for (var answers = 0; answers < 3; answers++, expected = fallback.BytesToClients)
        {
            await app.UntilAsync(() => fallback.BytesToClients > expected);
        }

        await app.IsAsync(HealthStatus.Degraded, "may lack changes");
        Assert.Equal("good", app.Settings["Title"]);
        await QsAsync(cluster, "put shop Title corrected");
        await QsAsync(cluster, "replication resume --region eu");
        await app.HasAsync("Title", "corrected");
    }

    [Theory]
    [InlineData("hangs")]
    [InlineData("is cut off from the hub")]
    public async Task The_fallback_delivers_a_change_while_the_own_node(string trouble)
    {
        await using var cluster = await StartClusterAsync();
        await using var own = new TcpProxy(cluster.HttpPort("eu"));
        using var app = await StartApplicationAsync(own.Address, $"127.0.0.1:{cluster.HttpPort("us")}");
        (trouble == "hangs" ? own : cluster.Network("eu")).BlackHole();

        await QsAsync(cluster, "put shop Title new");

        await app.HasAsync("Title", "new");
        Assert.DoesNotContain("Cannot follow", app.Log, StringComparison.Ordinal);
    }

    private static async Task<LiveCluster> StartClusterAsync()
    {
        var cluster = await LiveCluster.StartAsync(Stop, proxied: true);
        await QsAsync(cluster, "keyspace create shop");
        await QsAsync(cluster, "put shop Title good");
        await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("us", Stop));
        return cluster;
    }

    private static async Task<App> StartApplicationAsync(string own, string fallback)
    {
        var app = new App($"Endpoint=http://{own},http://{fallback}", "shop");
        await app.UntilAsync(() => HasSecondNode(app));
        return app;
    }

    private static bool HasSecondNode(App app) => HostedSource.FollowersOf(app.Get<IServiceProvider>()).Single().HasSecondNode;

    private static async Task QsAsync(LiveCluster cluster, string line)
    {
        var run = await cluster.QsAsync("hub", line.Split(' '));
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
    }
}
