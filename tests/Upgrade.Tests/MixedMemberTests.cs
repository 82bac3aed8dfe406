using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: members of the last release and of today repair each other, and today's build continues a join or a catch-up that version 0.1 has begun. A node can go
/// back to the release. Method: processes of both builds; the released one is killed when its data directory shows the stage.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedMemberTests
{
    private const string Bulk = "bulk";

    /// <summary>A process can pass a short stage before it is killed. Then the round is repeated.</summary>
    private const int MaxRounds = 5;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_member_of_either_build_is_repaired_by_members_of_the_other()
    {
        using var old = new ReleasedBuild(ReleasedBuild.Names[^1]);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        await using var load = await mixed.LoadAsync(Stop);

        // The leader of the first repair is old, that of the last one is new, and the second has a member of each build.
        foreach (var (node, build) in ((string, ReleasedBuild?)[])[("hub-0", null), ("hub-1", null), ("hub-2", old)])
        {
            await LoseDiskAsync(mixed, node);
            mixed.Start(node, build);
            await RepairAsync(mixed, node, wait: 60);
            await mixed.Cluster.ReadyAsync(Stop);
            await load.ProgressAsync(Stop);
        }

        // Each vote counts.
        foreach (var node in mixed.Cluster.Nodes.Hubs)
        {
            await mixed.Cluster.Nodes.KillAsync(node, Stop);
            await load.ProgressAsync(Stop);
            mixed.Cluster.Start(node);
            await mixed.Cluster.ReadyAsync(Stop);
        }

        await mixed.EndAsync(load, Stop);
    }

    [Fact(Explicit = true)]
    public async Task A_join_that_the_release_has_begun_is_continued()
    {
        using var old = new ReleasedBuild(ReleasedBuild.Version01);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        await using var load = await mixed.LoadAsync(Stop);
        await FillAsync(mixed, mebibytes: 40);
        const string node = "hub-2";
        var data = mixed.Cluster.Nodes.DataOf(node);
        bool Has(string path) => Path.Exists(Path.Combine(data, path));
        (string Name, Func<bool> IsReached)[] stages =
        [
            ("receiving a snapshot", () => Has("joining") && Has("snapshot/state")),
            ("copying the change log", () => Has("joining") && Has("database") && !Has("raft/members")),
            ("waiting for its vote", () => Has("joining") && Has("raft/members")),
        ];
        foreach (var (name, isReached) in stages)
        {
            for (var round = 1; ; round++)
            {
                await LoseDiskAsync(mixed, node);
                await RepairAsync(mixed, node, wait: 0);
                mixed.Start(node, old);
                var isCaught = await KillAtAsync(mixed, node, isReached, isPassed: () => Has("raft/members") && !Has("joining"));
                await ContinueAsync(mixed, node, load, name);
                Assert.False(Has("joining"));
                if (isCaught)
                {
                    break;
                }

                Assert.True(round < MaxRounds, $"{node} was never killed while {name}.");
            }
        }

        await mixed.EndAsync(load, Stop);
    }

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_catch_up_that_the_release_has_begun_is_continued(bool isCopying)
    {
        using var old = new ReleasedBuild(ReleasedBuild.Version01);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        await using var load = await mixed.LoadAsync(Stop);
        var leader = await mixed.Cluster.LeaderAsync(Stop);
        var node = mixed.Cluster.Nodes.Hubs.First(hub => hub != leader);
        var data = mixed.Cluster.Nodes.DataOf(node);
        var behind = Path.Combine(data, "raft", "behind");
        await mixed.Cluster.Nodes.KillAsync(node, Stop);

        // More than members keep of their Raft log. The release notes that it is behind, and ends.
        await FillAsync(mixed, mebibytes: 150);
        mixed.Start(node, old);
        await Eventually.TrueAsync(() => !mixed.Cluster.Nodes.IsRunning(node), $"the end of {node}", Stop, ChildProcess.Limit);
        if (isCopying)
        {
            long Bytes() => new DirectoryInfo(Path.Combine(data, "db")).EnumerateFiles().Sum(file => file.Exists ? file.Length : 0);
            mixed.Start(node, old);
            await KillAtAsync(mixed, node, () => Bytes() > 20 << 20, isPassed: () => !File.Exists(behind));
        }

        Assert.True(File.Exists(behind));
        await ContinueAsync(mixed, node, load, "behind");
        Assert.False(File.Exists(behind));

        // It has kept its vote.
        Assert.Empty(Directory.GetDirectories(data, "set-aside-*"));
        await mixed.Cluster.Nodes.KillAsync(leader, Stop);
        await load.ProgressAsync(Stop);
        mixed.Cluster.Start(leader);
        await mixed.EndAsync(load, Stop);
    }

    [Fact(Explicit = true)]
    public async Task Nodes_go_back_to_the_release_with_the_blob_files_that_they_wrote()
    {
        using var old = new ReleasedBuild(ReleasedBuild.Names[^1]);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        await using var load = await mixed.LoadAsync(Stop);
        var leader = await mixed.Cluster.LeaderAsync(Stop);
        string[] nodes = ["eu-0", mixed.Cluster.Nodes.Hubs.First(hub => hub != leader)];
        foreach (var node in nodes)
        {
            await mixed.ReplaceAsync(node, null, load, Stop);
        }

        // Several memtables, so that the first blob file is complete.
        await FillAsync(mixed, mebibytes: 40);
        await mixed.Cluster.EqualAsync(Stop);
        foreach (var node in nodes)
        {
            string[] BlobFiles() => Directory.GetFiles(mixed.Cluster.Nodes.DataOf(node), "*.blob", SearchOption.AllDirectories);
            await Eventually.TrueAsync(() => BlobFiles().Length > 1, $"blob files of {node}", Stop);
            var first = BlobFiles().Min()!;
            await mixed.ReplaceAsync(node, old, load, Stop);

            // A snapshot would have replaced it.
            Assert.Contains(first, BlobFiles());
        }

        // The comparison of the nodes reads every value.
        await mixed.EndAsync(load, Stop);
    }

    private static async Task LoseDiskAsync(MixedCluster mixed, string node)
    {
        await mixed.Cluster.Nodes.KillAsync(node, Stop);
        Directory.Delete(mixed.Cluster.Nodes.DataOf(node), recursive: true);
    }

    /// <param name="wait">Seconds that the command waits for the node.</param>
    private static async Task RepairAsync(MixedCluster mixed, string node, int wait)
    {
        string[] others = [.. mixed.Cluster.Nodes.Hubs.Where(hub => hub != node)];
        var (code, said) = await mixed.Cluster.HubAsync(others[0], others, Stop, "repair", node, "--wait", $"{wait}");
        Assert.True(code == (wait == 0 ? 6 : 0), $"exit {code}: {said}\n{mixed.Cluster.Nodes.LogEnd(node)}");
    }

    private static async Task FillAsync(MixedCluster mixed, int mebibytes)
    {
        await using var client = mixed.Cluster.Connect(ChildProcess.Limit);
        await client.Catalog.CreateAsync(Bulk, cancellation: Stop);
        var (random, value) = (new Random(1), new byte[1 << 20]);
        for (var i = 0; i < mebibytes; i++)
        {
            random.NextBytes(value);
            await client.Keyspace(Bulk).PutAsync($"k{i}", value, cancellation: Stop);
        }
    }

    /// <summary>Kills a node when it has reached a stage, or passed it. True if its files are at that stage.</summary>
    private static async Task<bool> KillAtAsync(MixedCluster mixed, string node, Func<bool> isReached, Func<bool> isPassed)
    {
        await Eventually.TrueAsync(() => isReached() || isPassed(), $"the stage of {node}", Stop, ChildProcess.Limit, () => mixed.Cluster.Nodes.LogEnd(node));
        await mixed.Cluster.Nodes.KillAsync(node, Stop);
        return isReached();
    }

    /// <summary>Starts a node as today's build. Nobody runs a command, or starts it a second time.</summary>
    private static async Task ContinueAsync(MixedCluster mixed, string node, Load load, string stage)
    {
        var data = mixed.Cluster.Nodes.DataOf(node);
        var files = Directory.GetFileSystemEntries(data).Concat(Directory.Exists(Path.Combine(data, "raft")) ? Directory.GetFiles(Path.Combine(data, "raft")) : []);
        TestContext.Current.TestOutputHelper?.WriteLine($"{stage}: {string.Join(' ', files.Select(file => Path.GetRelativePath(data, file)).Order(StringComparer.Ordinal))}");
        mixed.Start(node, build: null);
        await mixed.Cluster.ReadyAsync(Stop);
        await load.ProgressAsync(Stop);
    }
}
