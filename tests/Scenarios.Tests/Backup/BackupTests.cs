using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a backup has the state of every revision in it, and a hub that was lost goes on from one. Method: a live cluster under writes; what is restored is
/// compared by its state hash with what the cluster had.
/// </summary>
public sealed class BackupTests : IDisposable
{
    private const int Revisions = 20;

    /// <summary>In several parts.</summary>
    private static readonly byte[] Large = [.. Enumerable.Range(0, Limits.MaxValueBytes + 100).Select(i => (byte)(i % 251))];

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Backup => _directory.Sub("backup");

    [Fact]
    public async Task Every_revision_is_restored_as_the_cluster_had_it_and_a_lost_hub_goes_on_from_one()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var link = new GatewayLink(new() { Gateways = [cluster.Gateway("hub")] }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        var had = await WriteAsync(cluster, link);

        // A backup job names no feature level when it pulls, and is not an old replica for that.
        NodeStatus[] nodes = [cluster["hub"].Status, cluster["eu"].Status, cluster["us"].Status];
        Assert.All(nodes, node => Assert.Null(node.OldDownstreams));
        foreach (var (revision, state) in had)
        {
            Assert.Equal((revision, state), (revision, Restored(cluster["hub"].Settings, revision)));
        }

        // The regions have more than what is restored.
        var (lost, at) = (cluster["hub"].Status.Position, had.Keys.ElementAt(Revisions / 2));
        await using var client = cluster.Connect("eu", TimeSpan.FromSeconds(60));
        await client.Keyspace("backup").GetAsync("0", cancellation: Stop);
        var gone = client.Keyspace("gone");
        await client.Catalog.CreateAsync("gone", cancellation: Stop);
        await gone.PutAsync("k", "v", cancellation: Stop);
        await cluster.StopAsync("hub");
        cluster.Change("hub", settings => settings with { DataDirectory = _directory.Sub("new") });
        var restore = await QsRun.StartAsync("restore", "--accept-loss", Backup, _directory.Sub("new"), "--at", at.ToString());
        Assert.Equal((0, ""), (restore.ExitCode, restore.Errors));
        await cluster.StartAsync("hub", Stop);
        foreach (var region in new[] { "eu", "us" })
        {
            await cluster.LevelAsync(region, Stop);
        }

        await cluster.EqualAsync("hub", Stop);
        Assert.Equal(had[at], (await HashAsync(link)).State);
        Assert.NotEqual(lost.History, cluster["hub"].Status.Position.History);

        // A position that is gone is refused, and the session that has seen it continues.
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Keyspace("backup").GetAsync("0", ReadOptions.AtLeast(lost), Stop));
        Assert.Equal(QuicksilverErrorCode.ForeignPosition, e.Code);
        Assert.Equal(at.Next, (await client.Keyspace("backup").PutAsync("0", "again", cancellation: Stop)).Revision);
        Assert.Equal(Large, (await client.Keyspace("backup").GetAsync("large", cancellation: Stop))!.Value.ToArray());

        // A keyspace that the backup does not have: whoever still knows its number must not write to another one.
        await client.Catalog.CreateAsync("other", cancellation: Stop);
        e = await Assert.ThrowsAsync<QuicksilverException>(async () => await gone.PutAsync("k", "v", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.KeyspaceNotFound, e.Code);
        Assert.Null(await client.Keyspace("other").GetAsync("k", cancellation: Stop));

        // The old backup cannot go on with the new history.
        var run = await cluster.QsAsync("hub", "backup", Backup);
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("Use another directory", run.Errors, StringComparison.Ordinal);
        await RefuseDamagedAsync(had.Keys.Last());

        // A scheduled job starts a new backup below the old one, which the other commands then use.
        Assert.Matches("restored-[0-9TZ]+/state-", (await cluster.QsAsync("hub", "backup", Backup, "--follow-restore")).Output);
        var last = await client.Keyspace("other").PutAsync("k", "v", cancellation: Stop);
        Assert.Matches("restored-[0-9TZ]+/changes-", (await cluster.QsAsync("hub", "backup", Backup, "--follow-restore")).Output);
        restore = await QsRun.StartAsync("restore", "--accept-loss", Backup, _directory.Sub("again"));
        Assert.Contains($"Prepared the restore of revision {last.Revision} ", restore.Output, StringComparison.Ordinal);
        Assert.Contains("since the last restore", restore.Errors, StringComparison.Ordinal);

        // Only the old one has the corrupted file.
        Assert.Equal((0, 1), ((await QsRun.StartAsync("backup", "verify", Backup)).ExitCode, (await QsRun.StartAsync("backup", "verify", Backup, "--exact")).ExitCode));
    }

    [Fact(Explicit = true)]
    public async Task A_hub_of_three_that_was_lost_is_restored_from_a_region_and_grows_to_three_by_itself()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop, hubs: 3);
        await using (var client = cluster.Connect("eu", TimeSpan.FromSeconds(60)))
        {
            await client.Catalog.CreateAsync("backup", cancellation: Stop);
            await client.Keyspace("backup").PutAsync("k", "acknowledged", cancellation: Stop);
        }

        await cluster.LevelAsync("us", Stop);
        foreach (var hub in cluster.Hubs)
        {
            await cluster.StopAsync(hub);
            cluster.Change(hub, settings => settings with { DataDirectory = _directory.Sub(hub) });
        }

        var start = TimeProvider.System.GetTimestamp();
        Assert.Contains("state-", (await cluster.QsAsync("us", "backup", Backup)).Output, StringComparison.Ordinal);
        Assert.Equal(0, (await QsRun.StartAsync("restore", Backup, _directory.Sub("hub-0"))).ExitCode);
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        await using var again = cluster.Connect("eu", TimeSpan.FromSeconds(60));
        await again.Keyspace("backup").PutAsync("new", "v", cancellation: Stop);
        Assert.True(TimeProvider.System.GetElapsedTime(start) < TimeSpan.FromMinutes(1));
        Assert.Equal("acknowledged", (await again.Keyspace("backup").GetAsync("k", cancellation: Stop))!.Text);
        await cluster.EqualAsync("hub-0", Stop);
        Assert.Equal(cluster.Hubs, cluster["hub-1"].Status.Members);
    }

    /// <summary>Writes all the time, and returns which state hash the cluster had at some revisions, all of them in the backup.</summary>
    private async Task<SortedDictionary<Revision, ChainHash>> WriteAsync(LiveCluster cluster, GatewayLink link)
    {
        await using var client = cluster.Connect("hub", TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync("backup", cancellation: Stop);
        var keyspace = client.Keyspace("backup");
        await keyspace.PutAsync("large", Large, cancellation: Stop);
        using var enough = new CancellationTokenSource();
        var writing = Task.Run(
            async () =>
            {
                for (var i = 0; !enough.IsCancellationRequested; i++)
                {
                    var key = (i % 50).ToString(CultureInfo.InvariantCulture);
                    var change = (i % 7) switch
                    {
                        0 => keyspace.DeleteAsync(key, cancellation: Stop).AsTask(),
                        1 => keyspace.PutAsync(key, "with an end", new() { TimeToLive = TimeSpan.FromDays(1) }, Stop).AsTask(),
                        2 => keyspace.DeletePrefixAsync("4", cancellation: Stop).AsTask(),
                        _ => keyspace.PutAsync(key, $"{i}", cancellation: Stop).AsTask(),
                    };
                    await change;
                }
            },
            Stop);
        var had = new SortedDictionary<Revision, ChainHash>();

        // From a region: it does not note what expires, and a backup must have it all the same.
        await BackUpAsync(cluster, "eu", "state-");
        while (had.Count < Revisions && !writing.IsCompleted)
        {
            var (at, state) = await HashAsync(link);
            had[at] = state;
            if (had.Count % 7 == 0)
            {
                await BackUpAsync(cluster, "hub", "changes-", had.Count == 7 ? ["--full"] : []);
            }
        }

        await enough.CancelAsync();
        await writing;
        await BackUpAsync(cluster, "hub", "changes-");
        var verified = await QsRun.StartAsync("backup", "verify", Backup);
        Assert.Equal((0, ""), (verified.ExitCode, verified.Errors));
        return had;
    }

    private async Task BackUpAsync(LiveCluster cluster, string node, string name, params string[] options)
    {
        var run = await cluster.QsAsync(node, ["backup", Backup, .. options]);
        Assert.Equal((0, ""), (run.ExitCode, run.Errors));
        Assert.Contains(options.Length > 0 ? "state-" : name, run.Output, StringComparison.Ordinal);
    }

    internal static async Task<(Revision At, ChainHash State)> HashAsync(GatewayLink link, string hub = "hub")
    {
        var node = (await link.ConnectAsync(TimeSpan.FromSeconds(60), Stop)).Grains.GetGrain<INodeGrain>(hub);
        var pin = await node.Pin();
        var hashes = await node.StateHash(pin.Pin, pin.Position.Revision, keyspaces: null, keepPin: false, Stop);
        Assert.Null(hashes.Problem);
        return (hashes.Position.Revision, hashes.State);
    }

    /// <summary>State hash of what a node has that begins with the backup, where its start was broken off twice.</summary>
    private ChainHash Restored(NodeSettings settings, Revision at)
    {
        var data = _directory.Sub($"at-{at}");
        BackupReader.PrepareRestore(Backup, data, at, time: null, Stop);
        return Started(settings, data, at);
    }

    /// <summary>The same of a data directory that is prepared.</summary>
    internal static ChainHash Started(NodeSettings settings, string data, Revision at)
    {
        using var directory = DataDirectory.Take(data);
        var restore = new BackupRestore(settings, directory, TimeProvider.System, () => 1, NullLogger<BackupRestore>.Instance);

        // Before the database has its name, and after it.
        Assert.Throws<OperationCanceledException>(() => restore.Run(new(canceled: true)));
        File.WriteAllText(directory.RaftPath, "in the way");
        Assert.Throws<StorageException>(() => restore.Run(Stop));
        File.Delete(directory.RaftPath);
        Assert.True(restore.IsWanted);
        restore.Run(Stop);
        Assert.False(restore.IsWanted);
        using var store = NodeStore.Open(directory, StoreOptions.For(settings.NodeId));
        using var view = store.AcquireView();
        return StateHash.Compute(view, view, at, Stop).State;
    }

    private async Task RefuseDamagedAsync(Revision at)
    {
        var state = Directory.GetFiles(Backup, "state-*").Order().Last();
        var bytes = await File.ReadAllBytesAsync(state, Stop);
        bytes[^200] ^= 1;
        await File.WriteAllBytesAsync(state, bytes, Stop);
        var verified = await QsRun.StartAsync("backup", "verify", Backup);
        Assert.Equal(1, verified.ExitCode);
        Assert.Contains($"{Path.GetFileName(state)} cannot be used", verified.Errors, StringComparison.Ordinal);
        var restore = await QsRun.StartAsync("restore", "--accept-loss", Backup, _directory.Sub("damaged"), "--at", at.ToString());
        Assert.Equal(1, restore.ExitCode);
        Assert.Contains("is damaged", restore.Errors, StringComparison.Ordinal);

        // Before the first state, after the end, and over data that is there.
        foreach (var (data, time) in new[] { ("none", "2020-01-01T00:00:00Z"), ("none", "999999"), ("new", "1") })
        {
            Assert.Equal(1, (await QsRun.StartAsync("restore", "--accept-loss", Backup, _directory.Sub(data), "--at", time)).ExitCode);
        }

        Assert.False(Directory.Exists(_directory.Sub("none")));
    }

    public void Dispose() => _directory.Dispose();
}
