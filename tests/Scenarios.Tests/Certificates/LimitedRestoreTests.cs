using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a restore keeps limited certificates, and regions still fence the old hub. Method: a real backup and restore, after which the
/// old hub comes back at its address.
/// </summary>
public sealed class LimitedRestoreTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Regions_follow_a_restored_hub_and_fence_the_old_one_with_its_signature()
    {
        var (cluster, old) = (limited.Cluster, limited.Cluster.SettingsOf("hub").DataDirectory);
        await limited.QsAsync("backup", limited.PathOf("taken"));
        await cluster.StopAsync("hub");
        var restore = await QsRun.StartAsync("restore", "--accept-loss", limited.PathOf("taken"), limited.PathOf("restored"));
        Assert.True(restore.ExitCode == 0, restore.Errors);
        cluster.Change("hub", settings => settings with { DataDirectory = limited.PathOf("restored") });
        await cluster.StartAsync("hub", Stop);
        await Eventually.TrueAsync(() => cluster["us"].Status.Position.History.IsRestored, "the restored history below the tier", Stop);
        Assert.Equal("limited\n", await limited.QsAsync("access", "certificates"));

        // The regions restart without any hub, and still serve and have the signature.
        await Task.WhenAll(cluster.StopAsync("hub"), cluster.StopAsync("eu"), cluster.StopAsync("us"));
        await Task.WhenAll(cluster.StartAsync("eu", Stop), cluster.StartAsync("us", Stop));
        await using (var reader = limited.Connect("reader", "us"))
        {
            Assert.Equal("of flags", (await reader.Keyspace("flags").GetAsync("k", cancellation: Stop))?.Text);
            await Assert.ThrowsAsync<QuicksilverException>(async () => await reader.Keyspace("secrets").GetAsync("k", cancellation: Stop));
        }

        cluster.Change("hub", settings => settings with { DataDirectory = old });
        await cluster.StartAsync("hub", Stop);
        await Eventually.TrueAsync(() => cluster["hub"].Status.Restore is not null, "a fenced old hub", Stop);
    }
}
