using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: members of the last release and of today repair each other, and a node can go back to the release. Method: processes of both
/// builds, under load.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedMemberTests
{
    private const string Bulk = "bulk";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_member_of_either_build_is_repaired_by_members_of_the_other()
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        await using var load = await mixed.LoadAsync(Stop);

        // The leader of the first repair is old, that of the last one is new, and the second has a member of each build.
        foreach (var (node, build) in ((string, ReleasedBuild?)[])[("hub-0", null), ("hub-1", null), ("hub-2", old)])
        {
            await LoseDiskAsync(mixed, node);
            mixed.Start(node, build);
            await RepairAsync(mixed, node);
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
    public async Task Nodes_go_back_to_the_release_with_the_blob_files_that_they_wrote()
    {
        using var old = new ReleasedBuild(Releases.Last);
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

    private static async Task RepairAsync(MixedCluster mixed, string node)
    {
        string[] others = [.. mixed.Cluster.Nodes.Hubs.Where(hub => hub != node)];
        var (code, said) = await mixed.Cluster.HubAsync(others[0], others, Stop, "repair", node, "--wait", "60");
        Assert.True(code == 0, $"exit {code}: {said}\n{mixed.Cluster.Nodes.LogEnd(node)}");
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
}
