using System.Collections.Concurrent;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a hub of five takes writes without any two of its members, and loses none. Method: five processes under writers of which no call may fail; each pair is
/// killed, once with the leader in it, and at the end the logs of all members are compared with what was acknowledged.
/// </summary>
[Collection(Alone.Name)]
public sealed class FiveHubTests
{
    private const string Keyspace = "five";
    private const int Progress = 300;

    private readonly ConcurrentQueue<AcknowledgedWrite> _acknowledged = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task Any_two_members_are_killed_under_load_and_no_write_is_lost() => UnderLoadAsync(async (cluster, load) =>
    {
        string[] hubs = [.. cluster.Nodes.Hubs];
        foreach (var (first, second) in hubs.SelectMany((one, i) => hubs.Skip(i + 1).Select(other => (one, other))))
        {
            foreach (var leader in (string[])[hubs.First(hub => hub != first && hub != second), first])
            {
                await QsAsync(cluster, leader, hubs, "transfer", "--to", leader);

                // The writers are busy at the moment of the kill.
                var writing = load.ProgressAsync(2 * Progress, Stop);
                await Load.GrownAsync(() => _acknowledged.Count, Progress / 3, "writes", [], Stop);
                await Task.WhenAll(cluster.Nodes.KillAsync(first, Stop), cluster.Nodes.KillAsync(second, Stop));
                await writing;
                await load.ProgressAsync(Progress, Stop);
                cluster.Start(first);
                cluster.Start(second);
                await cluster.ReadyAsync(Stop);
            }
        }
    });

    [Fact(Explicit = true)]
    public Task A_hub_shrinks_to_three_grows_to_five_and_survives_a_failure_during_a_repair() => UnderLoadAsync(async (cluster, load) =>
    {
        string[] three = ["hub-0", "hub-1", "hub-2"];
        string[] others = ["hub-3", "hub-4"];
        foreach (var node in others)
        {
            await QsAsync(cluster, "hub-0", three, "remove", node, "--force");
            await cluster.Nodes.KillAsync(node, Stop);
            Directory.Delete(cluster.Nodes.DataOf(node), recursive: true);
            await load.ProgressAsync(Progress, Stop);
        }

        foreach (var node in others)
        {
            cluster.Start(node);
            await Task.WhenAll(load.ProgressAsync(Progress, Stop), QsAsync(cluster, "hub-0", three, "add", node, "--endpoint", cluster.Nodes[node].Raft!, "--wait", "60"));
        }

        await cluster.ReadyAsync(Stop);

        // Both new members are needed for a majority now.
        await Task.WhenAll(cluster.Nodes.KillAsync("hub-0", Stop), cluster.Nodes.KillAsync("hub-1", Stop));
        Directory.Delete(cluster.Nodes.DataOf("hub-0"), recursive: true);
        cluster.Start("hub-0");
        await Task.WhenAll(load.ProgressAsync(Progress, Stop), QsAsync(cluster, "hub-2", ["hub-2", .. others], "repair", "hub-0", "--wait", "60"));
        cluster.Start("hub-1");
    });

    private async Task UnderLoadAsync(Func<ProcessCluster, Load, Task> faults)
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, hubs: 5, regions: []);
        await using var client = cluster.Connect(TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        await using var load = new Load(8, async (writer, number) =>
        {
            var put = await client.Keyspace(Keyspace).PutAsync($"{writer}/{number}", "v", cancellation: CancellationToken.None);
            _acknowledged.Enqueue(new(put.OperationId, put.Revision));
        });
        await faults(cluster, load);
        await load.StopAsync();
        await cluster.ReadyAsync(Stop);
        Assert.Equal(new(1 + _acknowledged.Count), await cluster.EqualAsync(Stop));
        await cluster.RightLogsAsync(_acknowledged, Stop);
        TestContext.Current.TestOutputHelper?.WriteLine($"{_acknowledged.Count} acknowledged writes");
    }

    private static async Task QsAsync(ProcessCluster cluster, string gateway, string[] following, params string[] args)
    {
        var (code, said) = await cluster.HubAsync(gateway, following, Stop, args);
        Assert.True(code == 0, $"qs hub {string.Join(' ', args)} ended with {code}: {said}");
    }
}
