using System.Reflection;
using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: during a rolling upgrade every node serves, whichever builds it, its peers, the leader and the callers have. Method: a hub of
/// three and a replica as processes of the last release, under load. After each replaced node, each node is the only gateway of a
/// client. While one old member remains, a member of each build leads, and the programs of each build use a node of the other.
/// <see cref="ListStages"/> adds the last step of the upgrade, and a bulk transaction after it.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class UpgradeStageTests
{
    /// <summary>For what a busy machine can disturb: the 5 s that <c>qs</c> gives each node, and the leadership during a check.</summary>
    private const int Attempts = 3;

    private const string Replica = "eu-0";

    private static readonly string s_todaysVersion =
        typeof(QuicksilverClient).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <param name="killed">The release whose hub the last release has taken over without <c>qs hub upgrade</c>; null for a new hub.</param>
    /// <param name="isHubFirst">False for the order of the manual. Otherwise a released replica has upgraded upstreams.</param>
    /// <param name="isAtLimit">True if the list is as large as a bulk transaction may be.</param>
    [Theory]
    [InlineData(9, null, true, false)]
    [InlineData(8, "07-626ad589", false, false, Explicit = true)]
    [InlineData(9, null, true, true, Explicit = true)]
    public async Task Every_node_serves_at_each_stage_of_an_upgrade_and_no_acknowledged_write_is_lost(
        int level, string? killed, bool isHubFirst, bool isAtLimit)
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop, killed: killed);
        var cluster = mixed.Cluster;
        using var flags = await FlagApplications.StartAsync(old, cluster.Nodes[Replica].Http);
        await using var load = await mixed.LoadAsync(Stop);
        var leader = await cluster.LeaderAsync(Stop);
        var first = await cluster.StatusAsync(leader, Stop);
        Assert.Equal(level, first.FeatureLevel);

        string[] followers = [.. cluster.Nodes.Hubs.Where(hub => hub != leader)];
        await ReplaceAsync(isHubFirst ? followers : [Replica, .. followers]);
        await CheckWithLeaderAsync(mixed, old, leader, released: leader, upgraded: followers[0]);
        Assert.Equal(CompatibilityTests.Seen, (await Application.RunAsync(cluster.Nodes[Replica].Gateway, "todays", Stop)).TrimEnd());

        // Only an upgraded leader raises the level, and the old member applies that.
        var later = await cluster.StatusAsync(leader, Stop);
        Assert.True(later.Term != first.Term || later.FeatureLevel == level, $"The old leader has level {later.FeatureLevel}.");
        await CheckWithLeaderAsync(mixed, old, followers[0], released: leader, upgraded: followers[1]);
        await RecordedHubTests.AwaitBaselineAsync(cluster);
        await ReplaceAsync([leader]);
        var lists = new ListStages(mixed, old, Replica, isAtLimit);
        if (isHubFirst)
        {
            await lists.AnOldReplicaPreventsTheUpgradeAsync();
            await ReplaceAsync([Replica]);
            await lists.AnOldEmbeddedReplicaPreventsTheUpgradeAsync();
        }

        await flags.CheckAsync("after");
        await using (var application = old.Start("application", cluster.Nodes[Replica].Gateway, "released"))
        {
            Assert.True(await application.WaitAsync(Stop) == 0, application.Errors);
            Assert.Equal(CompatibilityTests.Seen, application.Output.TrimEnd());
        }

        await QsTour.WorksAsync(args => mixed.StartQs(old, Replica, args), Load.OtherKeyspace, cluster.Nodes.Layout.Nodes.Count, Stop);
        await RecordedHubTests.AwaitBaselineAsync(cluster);
        await lists.TheEmbeddedReplicaIsForgottenAsync();
        await mixed.FinishAsync(load, Stop);
        await mixed.EndAsync(load, Stop);
        if (isHubFirst)
        {
            await lists.OldProgramsHaveTheOldListOrTheNewOneAsync();
            await lists.TheOldJobsBackupRestoresTheNewListAsync();
        }

        async Task ReplaceAsync(string[] nodes)
        {
            foreach (var node in nodes)
            {
                await mixed.ReplaceAsync(node, null, load, Stop);
                await WriteAndReadThroughEveryNodeAsync(mixed, $"{mixed}");
            }
        }
    }

    /// <summary>The checks count only if this member was the leader throughout, which its term shows.</summary>
    private static async Task CheckWithLeaderAsync(MixedCluster mixed, ReleasedBuild old, string leader, string released, string upgraded)
    {
        var cluster = mixed.Cluster;
        for (var attempt = 1; attempt <= Attempts; attempt++)
        {
            var (code, said) = await cluster.HubAsync(leader, [.. cluster.Nodes.Hubs], Stop, "transfer", "--to", leader);
            Assert.True(code == 0, said);
            var before = await cluster.StatusAsync(leader, Stop);

            var stage = $"{mixed}, leader {leader}";
            await WriteAndReadThroughEveryNodeAsync(mixed, stage);
            await InspectAsync(mixed, old, upgraded, stage);
            await InspectAsync(mixed, null, released, stage);

            var after = await cluster.StatusAsync(leader, Stop);
            var isStable = before.RaftRole == Quicksilver.Client.RaftRole.Leader && after.Term == before.Term;
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"{stage}: {(isStable ? "all nodes serve" : "the leader changed during the checks")}");
            if (isStable)
            {
                return;
            }
        }

        Assert.Fail($"{mixed}: {leader} lost the leadership in each of {Attempts} attempts.");
    }

    /// <summary>
    /// Each node has a client with a session of its own, so only a linearizable read makes it see the writes of the others.
    /// </summary>
    private static async Task WriteAndReadThroughEveryNodeAsync(MixedCluster mixed, string stage)
    {
        var clients = mixed.Cluster.Nodes.Layout.Nodes
            .ToDictionary(node => node.Node, node => mixed.Cluster.Connect(Eventually.Deadline, node.Node));
        var step = "";
        try
        {
            foreach (var (writer, client) in clients)
            {
                step = $"the write through {writer}";
                var put = await client.Keyspace(Load.OtherKeyspace).PutAsync("last", $"{stage}, {writer}", cancellation: Stop);
                await Task.WhenAll(clients.Select(async reader =>
                {
                    try
                    {
                        var entry = await reader.Value.Keyspace(Load.OtherKeyspace).GetAsync("last", ReadOptions.Linearizable, Stop);
                        Assert.True(
                            entry?.Revision == put.Revision && entry.Text == $"{stage}, {writer}",
                            $"{stage}: {reader.Key} returned revision {entry?.Revision} after {step} at revision {put.Revision}.");
                    }
                    catch (QuicksilverException e)
                    {
                        throw new InvalidOperationException($"{stage}: the linearizable read through {reader.Key} failed.", e);
                    }
                }));
            }
        }
        catch (QuicksilverException e)
        {
            throw new InvalidOperationException($"{stage}: {step} failed.", e);
        }
        finally
        {
            await Task.WhenAll(clients.Values.Select(client => client.DisposeAsync().AsTask()));
        }
    }

    /// <summary>The <c>qs</c> of a build must find the other nodes from one gateway.</summary>
    private static async Task InspectAsync(MixedCluster mixed, ReleasedBuild? build, string gateway, string stage)
    {
        string[] names = [.. mixed.Cluster.Nodes.Layout.Nodes.Select(node => node.Node).Order(StringComparer.Ordinal)];
        var status = await RunAsync("status");
        Assert.Equal(names.Where(mixed.IsUpgraded), NamesOf(status.Where(node => node["version"]!.GetValue<string>() == s_todaysVersion)));
        Assert.All(await RunAsync("verify"), node => Assert.Equal("equal", node["verdict"]!.GetValue<string>()));

        static IEnumerable<string> NamesOf(IEnumerable<JsonNode> lines) =>
            lines.Select(line => line["node"]!.GetValue<string>()).Order(StringComparer.Ordinal);

        async Task<List<JsonNode>> RunAsync(string command)
        {
            for (var attempt = 1; ; attempt++)
            {
                await using var qs = mixed.StartQs(build, gateway, command, "--json", "--timeout", "60");
                var code = await qs.WaitAsync(Stop);
                var lines = QsTour.Lines(qs.Output).ToList();
                if (code == 0 && NamesOf(lines).SequenceEqual(names))
                {
                    return lines;
                }

                var failure = $"{stage}: {build?.Name ?? "today's"} qs {command} through {gateway} exited with {code} "
                    + $"and listed {string.Join(", ", NamesOf(lines))}. {qs.Errors}";
                Assert.True(code is 0 or QsTour.NotReached && attempt < Attempts, failure);
                TestContext.Current.TestOutputHelper?.WriteLine($"Retrying. {failure}");
            }
        }
    }
}
