using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Operator;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: the operator starts no restore that the regions cannot follow, and is not ready until they have followed. Method: its
/// decisions, on the status and the backup of real nodes.
/// </summary>
public sealed class RestoreRulesTests(SharedCluster shared) : IClassFixture<SharedCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(NodeCondition.Fenced)]
    [InlineData(NodeCondition.Pulling)]
    [InlineData(NodeCondition.Bootstrapping)]
    public async Task A_ready_pod_with_the_data_from_before_the_restore_is_a_problem(NodeCondition condition)
    {
        var (hub, replica) = await RestoredAsync();
        NodeSet[] sets = [PlannerInput.Region("ready")];
        Assert.Empty(ReleaseDiagnosis.Of(sets, [hub, replica with { Position = hub.Position }], null));
        Assert.Contains(
            ReleaseDiagnosis.Of(sets, [hub, replica with { Condition = condition }], null),
            line => line.StartsWith("eu-0 does not follow the restored hub", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_restore_waits_for_the_expected_nodes_of_all_releases_and_not_for_old_gateways()
    {
        var (hub, replica) = await RestoredAsync();
        var whole = new Inspection([hub, replica with { Position = hub.Position }], []) { Unseen = ["old-hub:30000"] };
        Assert.Null(RestoreRules.FindWait(whole));
        (Inspection Found, string Awaited)[] cases =
        [
            (whole with { Nodes = [hub, replica] }, "eu-0"), (whole with { Unseen = ["us-0"] }, "us-0"),
            (whole with { Silent = [new(HealthLevel.Silent, "", null, RegionName.Parse("us"), null, null)] }, "region us"),
            (whole with { Nodes = [replica] }, "the hub"),
        ];
        Assert.All(
            cases, one => Assert.StartsWith($"waiting for {one.Awaited} to", RestoreRules.FindWait(one.Found), StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_backup_is_rejected_if_a_node_of_its_cluster_has_writes_that_it_lacks()
    {
        using var backup = new TempDirectory();
        Assert.Equal(0, (await shared.Cluster.QsAsync("hub", "keyspace", "create", "ahead")).ExitCode);
        var level = shared.Cluster["hub"].Status;
        Assert.Equal(0, (await shared.Cluster.QsAsync("hub", "backup", backup.Path)).ExitCode);
        var ahead = level with { Position = level.Position with { Revision = new(long.MaxValue) } };
        var restored = level with { Position = level.Position with { History = level.Position.History.Restored(DateTimeOffset.UnixEpoch, 1) } };
        (NodeStatus[] Nodes, bool IsRejected)[] cases =
        [
            ([], false), ([level], false), ([ahead with { Cluster = new(1, 1) }], false), ([level, ahead], true), ([level, restored], true),
        ];
        foreach (var (nodes, isRejected) in cases)
        {
            await using var errors = new StringWriter();
            var code = await BackupCheck.RunAsync(backup.Path, "end", RestoreRules.NewestNodes(nodes), [], Stream.Null, errors, Stop);
            Assert.Equal((isRejected, isRejected), (code != 0, errors.ToString().Contains("restore.acceptLoss", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task A_backup_is_rejected_only_if_the_regions_have_the_data_of_another_cluster()
    {
        using var backup = new TempDirectory();
        var (hub, replica) = await RestoredAsync();
        Assert.Equal(0, (await shared.Cluster.QsAsync("hub", "keyspace", "create", "flags")).ExitCode);
        Assert.Equal(0, (await shared.Cluster.QsAsync("hub", "backup", backup.Path)).ExitCode);
        var (otherHub, otherReplica) = (hub with { Cluster = new(1, 1) }, replica with { Cluster = new(1, 1) });
        var emptied = otherHub with { Children = [] };
        (NodeStatus[] Nodes, bool IsRejected)[] cases =
        [
            ([hub, replica], false), ([], false), ([emptied], false), ([emptied, replica], false),
            ([replica with { Cluster = default }], false), ([otherHub], true), ([otherReplica], true),
        ];
        foreach (var (nodes, isRejected) in cases)
        {
            await using var errors = new StringWriter();
            var code = await BackupCheck.RunAsync(
                backup.Path, "end", RestoreRules.NoNodes, [.. RestoreRules.ClustersOfRegions(nodes)], Stream.Null, errors, Stop);
            Assert.Equal((isRejected, isRejected), (code != 0, errors.ToString().Contains("another cluster", StringComparison.Ordinal)));
        }
    }

    /// <summary>The hub as it would be after a restore, and a replica that has not noticed it.</summary>
    private async Task<(NodeStatus Hub, NodeStatus Replica)> RestoredAsync()
    {
        await shared.Cluster.LevelAsync("eu", Stop);
        var inspector = new ClusterInspector([shared.Cluster.Gateway("hub")], TimeProvider.System, NullLoggerFactory.Instance)
        {
            Timeout = Eventually.Deadline,
        };
        await Eventually.TrueAsync(async () => RestoreRules.FindWait(await inspector.StatusAsync(Stop)) is null, "all regions", Stop);
        var (hub, replica) = (shared.Cluster["hub"].Status, shared.Cluster["eu"].Status);
        var history = hub.Position.History.Restored(TimeProvider.System.GetUtcNow(), 1);
        return (
            hub with { Position = hub.Position with { History = history } },
            replica with { Node = NodeId.Parse("eu-0"), Cluster = hub.Cluster, Lag = TimeSpan.Zero, NotReady = null });
    }
}
