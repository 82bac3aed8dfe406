using System.Reflection;
using System.Text.Json.Nodes;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: during a rolling upgrade every node serves, whichever builds it, its peers and the leader have. Method: a hub of three and a
/// region of two as processes of the last release, under load. After each replaced node the leadership goes to a member of each build,
/// and then each node is the only gateway of a client, and <c>qs</c> of both builds inspects the cluster.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class UpgradeStageTests
{
    /// <summary>For what a busy machine can disturb: the 5 s that <c>qs</c> gives each node, and the leadership during a check.</summary>
    private const int Attempts = 3;

    private static readonly string s_todaysVersion =
        typeof(QuicksilverClient).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>The order of the manual, and one in which released replicas have upgraded upstreams.</summary>
    [Theory(Explicit = true)]
    [InlineData("eu-0 eu-1 hub-0 hub-1 hub-2")]
    [InlineData("hub-2 hub-1 hub-0 eu-1 eu-0")]
    public async Task Every_node_serves_at_each_stage_of_an_upgrade_and_no_acknowledged_write_is_lost(string order)
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 2, Stop);
        await using var load = await mixed.LoadAsync(Stop);

        foreach (var node in order.Split(' '))
        {
            await mixed.ReplaceAsync(node, null, load, Stop);
            foreach (var leader in mixed.Cluster.Nodes.Hubs.DistinctBy(mixed.IsUpgraded).ToList())
            {
                await CheckWithLeaderAsync(mixed, old, leader);
                await load.ProgressAsync(Stop);
            }
        }

        await mixed.FinishAsync(load, Stop);
        await mixed.EndAsync(load, Stop);
    }

    /// <summary>The checks count only if this member was the leader throughout, which its term shows.</summary>
    private static async Task CheckWithLeaderAsync(MixedCluster mixed, ReleasedBuild old, string leader)
    {
        var cluster = mixed.Cluster;
        for (var attempt = 1; attempt <= Attempts; attempt++)
        {
            var (code, said) = await cluster.HubAsync(leader, [.. cluster.Nodes.Hubs], Stop, "transfer", "--to", leader);
            Assert.True(code == 0, said);
            var before = await cluster.StatusAsync(leader, Stop);

            var stage = $"{mixed}, leader {leader}";
            await WriteAndReadThroughEveryNodeAsync(mixed, stage);
            await InspectWithBothBuildsAsync(mixed, old, stage);

            var after = await cluster.StatusAsync(leader, Stop);
            var isStable = before.RaftRole == Contracts.RaftRole.Leader && after.Term == before.Term;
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

    /// <summary>Through one gateway for each combination of role and build: <c>qs</c> must find the other nodes from there.</summary>
    private static async Task InspectWithBothBuildsAsync(MixedCluster mixed, ReleasedBuild old, string stage)
    {
        var nodes = mixed.Cluster.Nodes.Layout.Nodes;
        string[] names = [.. nodes.Select(node => node.Node).Order(StringComparer.Ordinal)];
        foreach (var gateway in nodes.DistinctBy(node => (node.Role, mixed.IsUpgraded(node.Node))))
        {
            foreach (var build in (ReleasedBuild?[])[old, null])
            {
                var status = await RunAsync("status", build, gateway.Node);
                Assert.Equal(names.Where(mixed.IsUpgraded),
                    NamesOf(status.Where(node => node["version"]!.GetValue<string>() == s_todaysVersion)));
                Assert.All(await RunAsync("verify", build, gateway.Node),
                    node => Assert.Equal("equal", node["verdict"]!.GetValue<string>()));
            }
        }

        static IEnumerable<string> NamesOf(IEnumerable<JsonNode> lines) =>
            lines.Select(line => line["node"]!.GetValue<string>()).Order(StringComparer.Ordinal);

        async Task<List<JsonNode>> RunAsync(string command, ReleasedBuild? build, string gateway)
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
