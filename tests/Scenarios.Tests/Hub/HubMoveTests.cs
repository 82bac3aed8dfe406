using System.Net;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Hub;

/// <summary>
/// Goal: members with intact data come back at new addresses by one command, and copies of their data never form a second hub. Method:
/// real nodes restart with other ports, while the old Raft ports are taken or still in use.
/// </summary>
public sealed class HubMoveTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly List<TakenPort> _lost = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Moved_members_serve_reads_and_backups_until_one_command_brings_the_hub_back(int size)
    {
        await using var cluster = await StartAsync(size);
        await MoveAsync(cluster, cluster.Hubs);
        foreach (var hub in cluster.Hubs)
        {
            Assert.Equal("kept", (await RunAsync(cluster, hub, "get", "flags", "a")).TrimEnd());
            Assert.Equal(Cli.ExitCodes.Differs, (await cluster.QsAsync(hub, "backup", _directory.Sub(hub))).ExitCode);
            Assert.Contains("If this is a copy of a hub that still runs, stop it", cluster[hub].NotReady, StringComparison.Ordinal);
            Assert.Contains($"run 'qs hub move --gateway {cluster.Gateway(hub)}'", cluster[hub].NotReady, StringComparison.Ordinal);
        }

        Assert.Null(cluster.Leader);
        await Eventually.TrueAsync(
            async () => (await cluster.QsAsync(cluster.Hubs[0], "status")).Output.Split("waiting for 'qs hub move'").Length == size + 1,
            "a status with every member", Stop);
        var moved = await RunAsync(cluster, cluster.Hubs[^1], "hub", "move");
        await RunAsync(cluster, cluster.Hubs[0], "put", "flags", "b", "new");

        // The addresses outlast a restart, and the list of members shows them.
        await Task.WhenAll(cluster.Hubs.Select(hub => Eventually.TrueAsync(() => cluster[hub].NotReady is null, $"{hub} ready", Stop)));
        await Task.WhenAll(cluster.Hubs.Select(cluster.StopAsync));
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        var list = await RunAsync(cluster, cluster.Hubs[0], "hub", "list");
        Assert.All(cluster.SettingsOf(cluster.Hubs[0]).HubMembers, member =>
        {
            Assert.Contains($"{member.Node} moved to {member.EndpointText}.", moved, StringComparison.Ordinal);
            Assert.Contains(member.EndpointText, list, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task One_member_moves_while_the_others_keep_their_settings_and_can_be_repaired_at_its_new_address()
    {
        await using var cluster = await StartAsync(3);
        await MoveAsync(cluster, ["hub-2"]);
        await RunAsync(cluster, "hub-0", "put", "flags", "b", "meanwhile");
        await RunAsync(cluster, "hub-2", "hub", "move");
        await Eventually.TrueAsync(() => cluster["hub-2"].NotReady is null, "hub-2 ready", Stop);
        await cluster.LevelAsync("hub-2", Stop);

        await cluster.StopAsync("hub-2");
        Directory.Delete(cluster.SettingsOf("hub-2").DataDirectory, recursive: true);
        var starting = cluster.StartAsync("hub-2", Stop);
        await RunAsync(cluster, "hub-0", "hub", "repair", "hub-2");
        await starting;

        // The hub of hub-1 and hub-2 needs the new address for its majority.
        await cluster.StopAsync("hub-0");
        await RunAsync(cluster, "hub-1", "put", "flags", "c", "without hub-0");
    }

    [Fact]
    public async Task A_member_that_is_down_during_the_move_follows_later()
    {
        await using var cluster = await StartAsync(3);
        await MoveAsync(cluster, cluster.Hubs);
        await cluster.StopAsync("hub-2");
        var first = await cluster.QsAsync("hub-0", "hub", "move");
        Assert.Equal(0, first.ExitCode);
        Assert.Contains("hub-2 does not answer", first.Errors, StringComparison.Ordinal);

        await cluster.StartAsync("hub-2", Stop);
        await RunAsync(cluster, "hub-2", "hub", "move");
        await Eventually.TrueAsync(() => cluster["hub-2"].NotReady is null, "hub-2 ready", Stop);
    }

    [Fact]
    public async Task Copies_of_the_data_do_not_move_while_the_hub_runs_and_replace_it_after_it_has_stopped()
    {
        await using var cluster = await StartAsync(3);
        await Task.WhenAll(cluster.Hubs.Select(cluster.StopAsync));
        var members = WithNewPorts(cluster, cluster.Hubs);
        var settings = cluster.Hubs.Select(hub => cluster.SettingsOf(hub) with
        {
            DataDirectory = _directory.Sub(hub), HubMembers = members, Ports = new(Ports.Free(), Ports.Free(), Ports.Free()),
        }).ToList();
        settings.ForEach(copy => FileTree.Copy(cluster.SettingsOf(copy.NodeId.Value).DataDirectory, copy.DataDirectory));
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        await using var first = await NodeHost.StartAsync(settings[0], TimeProvider.System, _ => { }, Stop);
        await using var second = await NodeHost.StartAsync(settings[1], TimeProvider.System, _ => { }, Stop);
        await using var third = await NodeHost.StartAsync(settings[2], TimeProvider.System, _ => { }, Stop);
        string[] move = ["hub", "move", "--gateway", settings[0].GatewayText, "--timeout", "60"];

        var refused = await QsRun.StartAsync(move);
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("runs twice", refused.Errors, StringComparison.Ordinal);
        Assert.All([first, second, third], copy => Assert.NotNull(copy.NotReady));

        await Task.WhenAll(cluster.Hubs.Select(cluster.StopAsync));
        Assert.Equal(0, (await QsRun.StartAsync(move)).ExitCode);

        // The old machines boot again, and the hub tells them that they have moved.
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        await Eventually.TrueAsync(
            () => cluster.Hubs.All(hub => cluster[hub].Status.State.Contains("qs hub move", StringComparison.Ordinal)),
            "old members that take no part", Stop);
        Assert.Contains("runs twice", (await cluster.QsAsync("hub-0", "hub", "move")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_does_not_move_to_the_address_that_another_one_had()
    {
        HubMember At(string node, int port) => new(NodeId.Parse(node), new(IPAddress.Loopback, port));
        MemberCard Card(HubMember member) => new(member.Node, default, default, $"{member.Node}:1") { Configured = member };
        var verdict = MoveRules.Judge(
            new([At("a", 1), At("b", 2), At("c", 3)], default), new(_directory.Path), [Card(At("a", 2)), Card(At("b", 4))]);
        Assert.StartsWith("'a' cannot move to 127.0.0.1:2, which is or was the address of 'b'.", verdict.Refusal, StringComparison.Ordinal);
        Assert.Empty(verdict.Moves);
    }

    private static async Task<LiveCluster> StartAsync(int size)
    {
        var cluster = LiveCluster.Create(size, proxied: false, settings => settings);
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.StartAsync(hub, Stop)));
        await RunAsync(cluster, cluster.Hubs[0], "keyspace", "create", "flags");
        await RunAsync(cluster, cluster.Hubs[0], "put", "flags", "a", "kept");
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.LevelAsync(hub, Stop)));
        return cluster;
    }

    /// <summary>Restarts members with new ports. Only their own settings change.</summary>
    private async Task MoveAsync(LiveCluster cluster, IReadOnlyList<string> hubs)
    {
        var members = WithNewPorts(cluster, hubs);
        await Task.WhenAll(hubs.Select(cluster.StopAsync));
        foreach (var hub in hubs)
        {
            _lost.Add(new(cluster.SettingsOf(hub).RaftEndpoint!));
            cluster.Change(hub, settings => settings with { HubMembers = members, Ports = new(Ports.Free(), Ports.Free(), Ports.Free()) });
        }

        await Task.WhenAll(hubs.Select(hub => cluster.StartAsync(hub, Stop)));
    }

    private static List<HubMember> WithNewPorts(LiveCluster cluster, IReadOnlyList<string> hubs) =>
    [
        .. cluster.SettingsOf(hubs[0]).HubMembers
            .Select(member => hubs.Contains(member.Node.Value) ? new(member.Node, new(IPAddress.Loopback, Ports.Free())) : member),
    ];

    private static async Task<string> RunAsync(LiveCluster cluster, string node, params string[] args)
    {
        var run = await cluster.QsAsync(node, args);
        Assert.True(run.ExitCode == 0, $"qs {string.Join(' ', args)} at {node}: {run.Errors}");
        return run.Output;
    }

    public void Dispose()
    {
        _lost.ForEach(port => port.Dispose());
        _directory.Dispose();
    }
}
