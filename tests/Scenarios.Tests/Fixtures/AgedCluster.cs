using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>For tests on the <see cref="AgedCluster"/>, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class Aged : ICollectionFixture<AgedCluster>
{
    public const string Name = "aged";
}

/// <summary>
/// A cluster that has been in use: its hub of three was restored from a backup, every change log is truncated, and the leader is a member that got its data by a copy.
/// Each of <see cref="OldKeyspaces"/> is for one test, and has keys below <c>shop/</c> that are older than the log.
/// </summary>
public sealed class AgedCluster : IAsyncLifetime
{
    /// <summary>Its keys were deleted by prefix after <see cref="Truncated"/>, before the leader joined the hub.</summary>
    public const string ChangedBeforeJoin = "old-joined";

    /// <summary>What the Consul ports serve; that of region us with linearizable reads.</summary>
    public const string OfConsul = "old-consul";

    /// <summary>The value of <c>shop/large</c>, in several parts.</summary>
    public static readonly byte[] Large = [.. Enumerable.Range(0, Limits.MaxValueBytes + 100).Select(i => (byte)(i % 251))];

    private static readonly string[] OldKeyspaces = ["old-follow", "old-undo", "old-deleted", "old-backup", ChangedBeforeJoin, "old-settings", OfConsul];

    private readonly TempDirectory _directory = new();

    public LiveCluster Cluster { get; private set; } = null!;

    /// <summary>The last revision that is in no change log.</summary>
    public Revision Truncated { get; private set; }

    public async ValueTask InitializeAsync()
    {
        var stop = CancellationToken.None;
        Cluster = await LiveCluster.StartAsync(stop, hubs: 3, change: settings => LiveCluster.WithConsul(settings, OfConsul, settings.Region.Value == "us"));
        await WriteEachAsync(async keyspace =>
        {
            await keyspace.PutAsync("shop/database", "db1.example", new() { Metadata = "since 2020"u8.ToArray() }, stop);
            await keyspace.PutAsync("shop/large", Large, cancellation: stop);
        });
        await RestoreAsync(stop);
        await WriteEachAsync(keyspace => keyspace.PutAsync("shop/lease", "held", new() { TimeToLive = TimeSpan.FromDays(1) }, stop).AsTask());
        Truncated = Cluster["hub-0"].Status.Position.Revision;
        foreach (var node in new[] { "eu", "us", "hub-0" })
        {
            await Cluster.LevelAsync(node, stop);
            Cluster[node].Store.CutLog(Truncated.Next, stop);
        }

        await using (var client = Cluster.Connect("hub-0"))
        {
            await client.Keyspace(ChangedBeforeJoin).DeletePrefixAsync("shop/", cancellation: stop);
        }

        await ChangeLeaderAsync(stop);
    }

    private async Task WriteEachAsync(Func<IKeyspace, Task> write)
    {
        await using var client = Cluster.Connect("hub-0");
        await Task.WhenAll(OldKeyspaces.Select(async name =>
        {
            if (await client.Catalog.FindAsync(name, ReadOptions.Linearizable) is null)
            {
                await client.Catalog.CreateAsync(name);
            }

            await write(client.Keyspace(name));
        }));
    }

    /// <summary>Afterwards <c>hub-0</c> is the only member.</summary>
    private async Task RestoreAsync(CancellationToken stop)
    {
        await Cluster.LevelAsync("hub-0", stop);
        var backup = await Cluster.QsAsync("hub-0", "backup", _directory.Sub("backup"));
        Assert.True(backup.ExitCode == 0, backup.Errors);
        foreach (var hub in Cluster.Hubs)
        {
            await Cluster.StopAsync(hub);
            Cluster.Change(hub, settings => settings with { DataDirectory = _directory.Sub(hub) });
        }

        var restore = await QsRun.StartAsync("restore", "--accept-loss", _directory.Sub("backup"), _directory.Sub("hub-0"));
        Assert.True(restore.ExitCode == 0, restore.Errors);
        await Cluster.StartAsync("hub-0", stop);
    }

    private async Task ChangeLeaderAsync(CancellationToken stop)
    {
        await Task.WhenAll(Cluster.Hubs.Skip(1).Select(hub => Cluster.StartAsync(hub, stop)));
        await Eventually.TrueAsync(() => Cluster.Hubs.All(hub => Cluster[hub].Status.Members.Length == Cluster.Hubs.Count), "a hub of three", stop, LiveCluster.Comparison);
        await Cluster.StopAsync("hub-0");
        await Cluster.LeaderAsync(stop);
        await Cluster.StartAsync("hub-0", stop);
        foreach (var node in Cluster.Hubs.Concat(["eu", "us"]))
        {
            await Cluster.LevelAsync(node, stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        _directory.Dispose();
    }
}
