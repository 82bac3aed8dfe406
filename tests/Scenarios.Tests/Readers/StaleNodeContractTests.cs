using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.Readers.ReaderCluster;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: tables, settings and flags keep the contract of docs/reference/live-readers.md while their node answers with old data.
/// Method: applications with all three, at nodes that are paused or cut off. Those that wait for the same timer run side by side.
/// </summary>
public sealed class StaleNodeContractTests(ReaderCluster cluster) : IClassFixture<ReaderCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Readers_in_a_cut_off_region_get_the_changes_of_their_ring_from_a_fallback()
    {
        await Task.WhenAll(cluster.CreateAsync("cut"), cluster.CreateAsync("same-ring"), cluster.CreateAsync("other-ring"));

        // If the hub has no report from eu, a rollout waits for one as long as the bake lasts, up to a minute.
        await cluster.StageAsync("same-ring", "--ring eu,us", bake: "1s");
        await cluster.StageAsync("other-ring", "--ring us --ring eu");
        await using var alone = await StartAppAsync("cut", cluster["eu"]);
        await using var withFallback = await StartAtOwnNodeAsync("cut");
        await using var sameRing = await StartAtOwnNodeAsync("same-ring");
        await using var otherRing = await StartAtOwnNodeAsync("other-ring");

        // Its own node answers each request before the fallback does.
        await using var hasty = new QuicksilverClient(
            new() { ConnectionString = $"{cluster["eu"].Url},{cluster["us"].Url}", Deadline = 2 * FallbackNode.HeadStart },
            TimeProvider.System, NullLoggerFactory.Instance);
        await using var table = await hasty.Keyspace("cut").OpenTableAsync<string>(new() { StartTimeout = Eventually.Deadline }, Stop);
        cluster.Live.Network("eu").BlackHole();
        try
        {
            await Task.WhenAll(
                cluster.WriteAsync("cut", "new"), cluster.WriteAsync("same-ring.next", "new"), cluster.WriteAsync("other-ring.next", "new"));

            await Task.WhenAll(withFallback.ServesAsync("new"), sameRing.ServesAsync("new"));
            await Eventually.TrueAsync(() => table.Current.ContainsKey("rows/new"), "the change in spite of a short deadline", Stop);
            await Task.WhenAll(alone.KeepsAsync("old", "cut off"), otherRing.KeepsAsync("old", "cut off"));
            await WriteBulkAsync("cut");
            await Eventually.TrueAsync(() => table.Current.ContainsKey($"bulk/{Limits.MaxMutations}"), "the pages of a bulk transaction", Stop);
            await WriteLargeAsync("cut", "padded");
            await withFallback.ServesAsync("new+padded");

            // Gets stay in their region, and do not wait for what the table has seen.
            Assert.NotNull(await withFallback.Client.Keyspace("cut").GetAsync("rows/old", cancellation: Stop));
        }
        finally
        {
            cluster.Live.Network("eu").Heal();
        }

        await cluster.WriteAsync("cut", "healed");
        await Task.WhenAll(alone.ServesAsync("healed"), withFallback.ServesAsync("healed"));
    }

    [Fact]
    public async Task Readers_pass_by_one_paused_node_but_stay_in_a_paused_region()
    {
        await cluster.CreateAsync("pause");
        await using var withNeighbour = await StartAppAsync("pause", cluster["us-1"], cluster["us"]);
        await using var alone = await StartAppAsync("pause", cluster["eu"]);
        await cluster.Live.RunAsync("replication pause --region eu", "replication pause --node us-1");

        // It learns of the pause at its start, so a slow answer of its node cannot count as a hang.
        await using var withFallback = await StartAtOwnNodeAsync("pause");
        try
        {
            await cluster.WriteAsync("pause", "bad");

            await withNeighbour.ServesAsync("bad");
            await alone.KeepsAsync("old", "paused");
            await withFallback.KeepsAsync("old", "paused");
            await cluster.WriteAsync("pause", "corrected");
        }
        finally
        {
            await cluster.Live.RunAsync("replication resume --region eu", "replication resume --node us-1");
        }

        await Task.WhenAll(alone.ServesAsync("corrected"), withFallback.ServesAsync("corrected"));
    }

    [Fact]
    public async Task Readers_need_their_paused_node_neither_for_a_bulk_transaction_nor_for_a_ring_nor_for_a_reload()
    {
        await Task.WhenAll(cluster.CreateAsync("bulk"), cluster.CreateAsync("staged"), cluster.CreateAsync("reloaded"));
        await using var reloaded = await StartAppAsync("reloaded", cluster["us-1"], cluster["us"]);
        await using var staged = await StartAppAsync("staged", cluster["us-1"], cluster["us"]);
        await using var table = await staged.Client.Keyspace("bulk").OpenTableAsync<string>(new() { StartTimeout = Eventually.Deadline }, Stop);
        await cluster.Live.RunAsync("replication pause --node us-1");
        try
        {
            await using var admin = cluster.Live.Connect("hub");
            await admin.Catalog.DeleteAsync("reloaded", Stop);
            await admin.Catalog.UndeleteAsync("reloaded", null, null, Stop);
            await cluster.WriteAsync("reloaded", "new");
            await WriteBulkAsync("bulk");
            await cluster.Live.RunAsync("rollout set staged --ring us --ring eu --quiet 0 --bake 1h");
            await cluster.WriteAsync("staged.next", "early");

            await Eventually.TrueAsync(() => table.Current.ContainsKey($"bulk/{Limits.MaxMutations}"), "the pages of a bulk transaction", Stop);
            await staged.ServesAsync("early");
            await reloaded.ServesAsync("new");
        }
        finally
        {
            await cluster.Live.RunAsync("replication resume --node us-1");
        }
    }

    [Fact]
    public async Task Settings_pass_by_a_node_that_does_not_hold_their_keyspace()
    {
        await Task.WhenAll(cluster.CreateAsync("held"), cluster.CreateAsync("lacked"));
        Assert.True(Subscription.TryCreate(["held"], out var held, out _));
        cluster.Live.Add("partial", like: "eu");
        cluster.Live.Change("partial", settings => settings with { Region = RegionName.Parse("partial"), Keyspaces = held });
        await cluster.Live.StartAsync("partial", Stop);
        await cluster.Live.LevelAsync("partial", Stop);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:quicksilver"] = $"Endpoint={cluster["partial"].Url},{cluster["hub"].Url}";

        builder.AddQuicksilverConfiguration("lacked", options => options.StartTimeout = Eventually.Deadline);
        using var host = builder.Build();
        await cluster.WriteAsync("lacked", "new");

        await Eventually.TrueAsync(() => builder.Configuration.GetSection("settings:Served:new").Exists(), "the change", Stop);
    }

    /// <summary>The transaction is too large for one answer of a watch.</summary>
    private async Task WriteBulkAsync(string keyspace)
    {
        await using var writer = TableScenario.ClientAt(cluster["hub"].Url);
        var value = $"\"{new string('v', 200)}\"";
        await writer.Keyspace(keyspace).CommitAsync(
            [], [.. Enumerable.Range(0, Limits.MaxMutations + 1).Select(i => Mutation.Put($"bulk/{i}", value))], cancellation: Stop);
    }

    private async Task WriteLargeAsync(string keyspace, string version)
    {
        await using var writer = TableScenario.ClientAt(cluster["hub"].Url);
        foreach (var key in ReaderApp.KeysOf(version))
        {
            await writer.Keyspace(keyspace).PutAsync(key, ReaderApp.Value.PadRight(Limits.MaxValueBytes + 1), cancellation: Stop);
        }
    }

    private Task<ReaderApp> StartAtOwnNodeAsync(string keyspace) => cluster.StartWithFallbackAsync(keyspace, cluster["eu"], "us");
}
