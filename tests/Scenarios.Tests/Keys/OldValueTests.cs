using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: values that are older than the change log come back after a mistake. Method: qs, the SDK and HTTP at a cluster that has aged.</summary>
[Collection(Aged.Name)]
public sealed class OldValueTests(AgedCluster aged)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => aged.Cluster;

    [Fact]
    public async Task An_undo_brings_back_old_values_and_removes_what_the_mistake_added()
    {
        await using var client = Cluster.Connect("eu");
        var keyspace = client.Keyspace("old-undo");
        var good = (await keyspace.PutAsync("shop/banner", "Sale", cancellation: Stop)).Revision;
        foreach (var key in new[] { "database", "banner", "added", "large" })
        {
            await keyspace.PutAsync($"shop/{key}", "mistake", cancellation: Stop);
        }

        await keyspace.DeleteAsync("shop/lease", cancellation: Stop);
        await Cluster.LevelAsync("us", Stop);
        Assert.Equal("db1.example\n", (await Cluster.QsAsync("us", "get", "old-undo", "shop/database", "--at", $"{good}")).Output);
        Assert.Equal(3, (await Cluster.QsAsync("us", "get", "old-undo", "shop/added", "--at", $"{good}")).ExitCode);
        var scan = await Cluster.QsAsync("us", "scan", "old-undo", "--at", $"{good}", "--keys-only");
        Assert.Equal((0, "shop/banner\nshop/database\nshop/large\nshop/lease\n"), (scan.ExitCode, scan.Output));

        // The dashboard shows this answer.
        using var http = new HttpClient();
        using var history = JsonDocument.Parse(await http.GetStringAsync(new Uri($"http://127.0.0.1:{Cluster.HttpPort("hub-1")}/v1/old-undo/shop/database?history"), Stop));
        Assert.Equal(["mistake", "db1.example"], history.RootElement.GetProperty("versions").EnumerateArray().Select(version => version.GetProperty("value").GetString()));

        var undo = await Cluster.QsAsync("us", "undo", "old-undo", "shop/", "--to", $"{good}", "--yes");
        Assert.True(undo.ExitCode == 0, undo.Errors);
        await AssertOldKeysAsync(keyspace, "shop/banner");
    }

    [Fact]
    public async Task Members_that_joined_later_undo_a_prefix_delete_from_before()
    {
        foreach (var hub in Cluster.Hubs)
        {
            Assert.Equal("db1.example\n", (await Cluster.QsAsync(hub, "get", AgedCluster.ChangedBeforeJoin, "shop/database", "--at", $"{aged.Truncated}")).Output);
        }

        var undo = await Cluster.QsAsync("hub-2", "undo", AgedCluster.ChangedBeforeJoin, "", "--to", $"{aged.Truncated}", "--yes");
        Assert.True(undo.ExitCode == 0, undo.Errors);
        await using var client = Cluster.Connect("eu");
        await AssertOldKeysAsync(client.Keyspace(AgedCluster.ChangedBeforeJoin));

        var tooOld = await Cluster.QsAsync("eu", "undo", AgedCluster.ChangedBeforeJoin, "", "--to", $"{aged.Truncated.Value - 1}", "--yes");
        Assert.Equal(1, tooOld.ExitCode);
        Assert.Contains($"Undo to revision {aged.Truncated} or a later one", tooOld.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deleted_keyspace_comes_back_and_no_newer_key_is_overwritten()
    {
        await using var client = Cluster.Connect("eu");
        await client.Keyspace("old-deleted").PutAsync("shop/banner", "Sale", cancellation: Stop);
        await client.Catalog.DeleteAsync("old-deleted", Stop);
        await Cluster.EqualAsync("hub-0", Stop);

        var undelete = await Cluster.QsAsync("us", "keyspace", "undelete", "old-deleted");
        Assert.True(undelete.ExitCode == 0, undelete.Errors);
        await using var later = Cluster.Connect("hub-1");
        var keyspace = later.Keyspace("old-deleted");
        await AssertOldKeysAsync(keyspace, "shop/banner");

        await keyspace.PutAsync("shop/banner", "newer", cancellation: Stop);
        await keyspace.DeleteAsync("shop/database", cancellation: Stop);
        var again = await later.Catalog.UndeleteAsync("old-deleted", cancellation: Stop);
        Assert.Equal((1, 3, "newer"), (again.Keys, again.ExistingKeys, (await keyspace.GetAsync("shop/banner", cancellation: Stop))!.Text));
        Assert.Contains("no deleted keyspace 'old-typo'", (await Cluster.QsAsync("us", "keyspace", "undelete", "old-typo")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_backup_of_the_hub_restores_its_state_without_what_was_deleted()
    {
        using var directory = new TempDirectory();
        await using var client = Cluster.Connect("hub-1");
        await client.Keyspace("old-backup").PutAsync("shop/database", "db2.example", cancellation: Stop);
        await client.Catalog.CreateAsync("old-gone", cancellation: Stop);
        await client.Keyspace("old-gone").PutAsync("k", "v", cancellation: Stop);
        await client.Catalog.DeleteAsync("old-gone", Stop);
        await Cluster.LevelAsync("hub-1", Stop);
        Assert.Equal(0, (await Cluster.QsAsync("hub-1", "backup", directory.Sub("backup"))).ExitCode);
        await client.Keyspace("old-backup").DeletePrefixAsync("shop/l", cancellation: Stop);

        await using var link = new GatewayLink(new() { Gateways = [Cluster.Gateway("hub-1")] }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        var (at, state) = await BackupTests.HashAsync(link, "hub-1");
        Assert.Equal(0, (await Cluster.QsAsync("hub-1", "backup", directory.Sub("backup"))).ExitCode);
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", directory.Sub("backup"), directory.Sub("restored"), "--at", $"{at}")).ExitCode);
        Assert.Equal(state, BackupTests.Started(Cluster["hub-1"].Settings, directory.Sub("restored"), at));
    }

    [Fact]
    public async Task Batches_at_the_start_of_the_log_are_not_undone_because_the_first_may_be_lost()
    {
        await using var client = Cluster.Connect("eu");
        await client.Catalog.CreateAsync("batches", cancellation: Stop);
        var keyspace = client.Keyspace("batches");
        var batch = await keyspace.PutAsync("a", "new", new() { Batch = BatchId.New() }, Stop);
        var single = await keyspace.PutAsync("b", "new", cancellation: Stop);

        var refused = await Cluster.QsAsync("eu", "undo", "batches", "--change", $"{batch.Revision}", "--yes");
        Assert.Contains("the change log may have lost the first of them", refused.Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await Cluster.QsAsync("eu", "undo", "batches", "--change", $"{single.Revision}", "--yes")).ExitCode);
        Assert.Equal("a\n", (await Cluster.QsAsync("eu", "scan", "batches", "--keys-only", "--consistency", "linearizable")).Output);
    }

    [Fact]
    public async Task The_audit_says_where_the_log_begins()
    {
        await using var client = Cluster.Connect("hub-1");
        var page = await client.Catalog.ReadAuditPageAsync(new() { Before = new(aged.Truncated.Value + 2) }, Stop);
        Assert.Equal((AgedCluster.ChangedBeforeJoin, aged.Truncated.Next), (Assert.Single(page.Entries).Keyspace, page.RetainedFrom));
    }

    private static async Task AssertOldKeysAsync(IKeyspace keyspace, params string[] others)
    {
        var entries = await keyspace.ScanAsync(new() { Read = ReadOptions.Linearizable }, Stop).ToDictionaryAsync(row => row.Key.ToString(), row => row.Entry, cancellationToken: Stop);
        Assert.Equal([.. others, "shop/database", "shop/large", "shop/lease"], entries.Keys);
        Assert.Equal("db1.example", entries["shop/database"].Text);
        Assert.Equal("since 2020"u8, entries["shop/database"].Metadata.Span);
        Assert.Equal(AgedCluster.Large, entries["shop/large"].Value.ToArray());
        Assert.NotNull(entries["shop/lease"].ExpiresAt);
    }
}
