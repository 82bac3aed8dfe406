using Quicksilver.Cluster;
using Quicksilver.Storage;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.Readers.ReaderCluster;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: tables, settings and flags keep the contract of docs/reference/live-readers.md when their watch cannot continue. Method:
/// applications with all three, with one node and with several, while the log, the keyspace, the hub or the cluster is replaced.
/// </summary>
public sealed class ReplacedDataContractTests(ReaderCluster cluster) : IClassFixture<ReaderCluster>
{
    private static readonly string[] s_nodes = ["hub", .. Replicas];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Live => cluster.Live;

    [Fact]
    public async Task Readers_load_again_if_the_log_was_truncated_during_their_outage()
    {
        await cluster.CreateAsync("truncated");
        await using var own = new NodePath(Live, "eu");
        await using var app = await StartAppAsync("truncated", own.Address);
        own.Close();
        await app.KeepsAsync("old");

        await cluster.WriteAsync("truncated", "missed");
        await cluster.WriteAsync("truncated", "new");
        await cluster.LevelAsync();
        Array.ForEach(s_nodes, node => Live[node].Store.CutLog(Live[node].Status.Position.Revision.Next, Stop));
        own.Open();

        await app.ServesAsync("new");
        Assert.True(app.Log.Has("no longer retained"));
    }

    [Fact]
    public async Task Readers_keep_a_deleted_keyspace_until_it_is_created_again()
    {
        await cluster.CreateAsync("deleted");
        await using var app = await StartAppAsync("deleted", cluster["us"], cluster["us-1"]);
        await using var admin = TableScenario.ClientAt(cluster["hub"].Url);

        await admin.Catalog.DeleteAsync("deleted", Stop);
        await app.KeepsAsync("old", "does not exist");

        await cluster.CreateAsync("deleted", "new");
        await app.ServesAsync("new");
    }

    [Fact]
    public async Task Readers_return_to_the_state_of_a_restored_hub()
    {
        await cluster.CreateAsync("restored");
        await using var alone = await StartAppAsync("restored", cluster["eu"]);
        await using var withNeighbour = await StartAppAsync("restored", cluster["us"], cluster["us-1"]);
        await using var withFallback = await StartAppAsync("restored", cluster["eu"], cluster["us"]);
        Task AllServeAsync(string version) => Task.WhenAll(new[] { alone, withNeighbour, withFallback }.Select(app => app.ServesAsync(version)));
        var directory = Live.SettingsOf("hub").DataDirectory;
        await Live.RunAsync($"backup {directory}-backup");
        await cluster.WriteAsync("restored", "lost");
        await AllServeAsync("lost");

        await Live.StopAsync("hub");
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", $"{directory}-backup", $"{directory}-restored")).ExitCode);
        Live.Change("hub", settings => settings with { DataDirectory = $"{directory}-restored" });
        await Live.StartAsync("hub", Stop);

        await AllServeAsync("old");
        await cluster.WriteAsync("restored", "new");
        await AllServeAsync("new");
    }
}
