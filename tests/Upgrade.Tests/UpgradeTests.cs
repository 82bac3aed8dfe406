using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a cluster is upgraded node by node while it serves, and nobody who uses it notices. Method: a hub of three and a region as processes, stopped in
/// order and started again as another build, under a load of which no call may fail.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class UpgradeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_cluster_that_goes_back_restores_the_backup_that_was_made_in_between()
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        var (nodes, backup) = (mixed.Cluster.Nodes, mixed.Cluster.Sub("backup"));
        await using var load = await mixed.LoadAsync(Stop);
        string[] order = ["eu-0", .. nodes.Hubs];
        foreach (var node in order)
        {
            await mixed.ReplaceAsync(node, null, load, Stop);
        }

        await RunAsync(mixed.StartQs(null, "eu-0", "backup", backup, "--timeout", "60"));
        foreach (var node in order)
        {
            await mixed.ReplaceAsync(node, old, load, Stop);
        }

        await mixed.EndAsync(load, Stop);
        await RunAsync(mixed.StartQs(old, "hub-0", "backup", backup, "--timeout", "60"));

        // All disks are lost, and only the programs of the old version are left.
        await Task.WhenAll(order.Select(node => nodes.KillAsync(node, Stop)));
        Array.ForEach(order, node => Directory.Delete(nodes.DataOf(node), recursive: true));
        await RunAsync(old.Start("qs", "restore", backup, nodes.DataOf("hub-0")));
        mixed.Start("hub-0", old);
        await nodes.ReadyAsync(["hub-0"], ChildProcess.Limit, Stop);
        await using var client = mixed.Cluster.Connect(ChildProcess.Limit, "hub-0");
        await load.IsThereAsync(client, Stop);

        static async Task RunAsync(ChildProcess qs)
        {
            await using (qs)
            {
                Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
            }
        }
    }

    /// <summary>The load reads at the edge eu-0 first, which fetches from owners of either build.</summary>
    [Theory(Explicit = true)]
    [InlineData("eu-1 eu-0 eu-2 hub-0 hub-1 hub-2")]
    [InlineData("hub-2 hub-1 hub-0 eu-0 eu-2 eu-1")]
    public async Task A_sharded_region_is_upgraded_one_node_at_a_time_and_no_call_fails(string order)
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 3, Stop);
        await using var load = await mixed.LoadAsync(Stop);
        await ShardAsync(mixed, old, "set", "eu", "--owners", "eu-1,eu-2", "--copies", "1");
        foreach (var node in order.Split(' '))
        {
            await mixed.ReplaceAsync(node, null, load, Stop);
            await using var edge = mixed.Cluster.Connect(ChildProcess.Limit, "eu-0");
            await load.HasAllAsync(edge, Stop);
        }

        await mixed.FinishAsync(load, Stop);
        Assert.True(await mixed.Cluster.StatusAsync("eu-0", Stop) is { Shards: { ShardCount: > 0, Owned.Length: 0 }, FullCopies: 0 });

        // Today's build continues from the table that the release wrote.
        await ShardAsync(mixed, null, "join", "eu", "eu-0");
        await mixed.EndAsync(load, Stop);
    }

    /// <summary>Nodes that are ready may not have found each other yet.</summary>
    private static Task ShardAsync(MixedCluster mixed, ReleasedBuild? build, params string[] args)
    {
        var errors = "";
        return Eventually.TrueAsync(
            async () =>
            {
                await using var qs = mixed.StartQs(build, "hub-0", ["region", "shard", .. args, "--timeout", "60"]);
                var code = await qs.WaitAsync(Stop);
                errors = qs.Errors;
                return code == 0;
            },
            $"qs region shard {args[0]}", Stop, found: () => errors);
    }

    [Fact(Explicit = true)]
    public async Task The_feature_level_is_not_reported_as_raised_while_the_leader_is_old()
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop);
        string[] hubs = [.. mixed.Cluster.Nodes.Hubs];
        var (code, said) = await mixed.Cluster.HubAsync("hub-0", hubs, Stop, "upgrade");
        Assert.True(code == 0 && said.Contains("upgrade its members first", StringComparison.Ordinal), said);

        await mixed.Cluster.Nodes.StopAsync("hub-1", Stop);
        mixed.Start("hub-1", null);
        await mixed.Cluster.ReadyAsync(Stop);
        (code, said) = await mixed.Cluster.HubAsync("hub-0", hubs, Stop, "transfer", "--to", "hub-0");
        Assert.True(code == 0, said);

        (code, said) = await mixed.Cluster.HubAsync("hub-0", hubs, Stop, "upgrade");
        Assert.True(code == 1 && said.Contains("The leader 'hub-0' runs version", StringComparison.Ordinal), said);
    }

    [Fact(Explicit = true)]
    public async Task Nodes_are_upgraded_and_taken_back_in_any_order_and_no_call_fails()
    {
        var rounds = Soak.Rounds(3);
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 2, Stop);
        await using var load = await mixed.LoadAsync(Stop);

        // What its processes cost would be a sixth of the fast test.
        await QsTour.WorksAsync(args => mixed.Cluster.StartQs("eu-0", args), Load.OtherKeyspace, mixed.Cluster.Nodes.Layout.Nodes.Count, Stop);
        for (var round = 0; round < rounds; round++)
        {
            var random = new Random(round);
            string[] order = [.. mixed.Cluster.Nodes.Layout.Nodes.Select(node => node.Node)];
            random.Shuffle(order);
            foreach (var node in order)
            {
                await mixed.ReplaceAsync(node, null, load, Stop);

                // The last one stays: with it the upgrade is complete.
                if (node != order[^1] && random.Next(2) == 0)
                {
                    await mixed.ReplaceAsync(node, old, load, Stop);
                    await mixed.ReplaceAsync(node, null, load, Stop);
                }
            }

            if (round < rounds - 1)
            {
                foreach (var node in order)
                {
                    await mixed.ReplaceAsync(node, old, load, Stop);
                }
            }
        }

        await mixed.FinishAsync(load, Stop);
        await mixed.EndAsync(load, Stop);
    }
}
