using System.Net;
using System.Net.NetworkInformation;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>Puts all nodes of the cluster into a state, and takes them out of it.</summary>
internal sealed class States(TableCluster cluster)
{
    private static readonly string[] s_otherMembers = ["hub-1", "hub-2"];

    private HistoryId _stray;
    private TakenPort? _oldAddress;
    private Func<Task> _stopEmptyMember = () => Task.CompletedTask;

    private LiveCluster Live => cluster.Live;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Returns when every node is in the state.</summary>
    /// <param name="overwrite">Changes the keys at the hub; the nodes must not serve the new values.</param>
    public async Task EnterAsync(State state, Func<Task> overwrite)
    {
        switch (state)
        {
            case State.Empty:
                await StartEmptyMemberAsync();
                break;
            case State.Paused:
                Array.ForEach(TableCluster.Replicas, node => cluster.ContextOf(node).Steering!.Pause(TimeSpan.FromHours(1), "test"));
                break;
            case State.WarmingUp:
                Array.ForEach(TableCluster.Replicas, node => cluster[node].Engines.Monitor.IsWarmingUp = true);
                break;
            case State.LowOnDisk:
                cluster.AreReplicasLow = true;
                break;
            case State.HubLowOnDisk:
                cluster.IsHubLow = true;
                await Eventually.TrueAsync(() => Live.Hubs.All(hub => Live[hub].Store.Disk.Problem is not null), "full disks at the hub", Stop);
                break;
            case State.Moving:
                await cluster.WriteTablesAsync(isMoving: true);
                break;
            case State.CutOff:
                cluster.SetNetwork(isOpen: false);
                await Task.WhenAll(s_otherMembers.Select(Live.StopAsync));
                break;
            case State.OwnerDown:
                cluster.SetNetwork(isOpen: false);
                await Live.StopAsync(TableCluster.NameOf(Node.Owner));
                break;
            case State.CannotForward:
                await HideLeaderAsync();
                break;
            case State.AwaitingMove:
                await ChangeRaftPortAsync();
                break;
            case State.TimeCorrected:
                await CorrectTimeAsync();
                break;
            case State.Fenced:
                var hub = cluster[Node.Hub].Status;
                _stray = hub.Position.History.Restored(TimeProvider.System.GetUtcNow(), random: 1);
                cluster[Node.Hub].Store.Fence.Hear(hub.Cluster, _stray);
                break;
            case State.Restored:
                await RestoreAsync(overwrite);
                break;
        }

        foreach (var node in Cell.All.Where(cell => cell.State == state).Select(cell => cell.Node).Distinct())
        {
            await Eventually.TrueAsync(
                () => (node, state) is (Node.Hub, State.Empty) || Rules.StatusOf(node, state).Any(cluster[node].Status.State.StartsWith),
                $"{node} in state {state}", Stop, found: () => cluster[node].Status.State);
        }

        if (state is State.Paused or State.LowOnDisk)
        {
            // A request for a page may still be in flight, and the first change answers it. Nodes that lag have none.
            var tick = 0;
            await Eventually.TrueAsync(
                async () =>
                {
                    await cluster.Admin.Keyspace(Rows.Data).PutAsync("tick", $"{state} {tick++}", cancellation: Stop);

                    // A node behind a relay that has stopped too knows of no lag.
                    return TableCluster.Replicas.All(node => node == Node.BehindRelay || cluster[node].Status.LagRevisions > 1);
                },
                "replicas that lag", Stop);
            await overwrite();
        }
    }

    public async Task LeaveAsync(State state)
    {
        await _stopEmptyMember();
        (cluster.AreReplicasLow, cluster.IsHubLow) = (false, false);
        cluster.SetNetwork(isOpen: true);
        switch (state)
        {
            case State.WarmingUp:
                Array.ForEach(TableCluster.Replicas, node => cluster[node].Engines.Monitor.IsWarmingUp = false);
                break;
            case State.Paused:
                Array.ForEach(TableCluster.Replicas, node => cluster.ContextOf(node).Steering!.Resume("test"));
                break;
            case State.Moving:
                await cluster.WriteTablesAsync(isMoving: false);
                break;
            case State.CutOff:
                await Task.WhenAll(s_otherMembers.Select(member => Task.Run(() => Live.StartAsync(member, Stop))));
                break;
            case State.CannotForward:
                await AnnounceOthersAtAsync(IPAddress.Loopback);
                break;
            case State.AwaitingMove:
                var moved = await cluster.QsAsync(Node.Hub, "hub", "move", "--timeout", "60");
                Assert.True(moved.ExitCode == 0, moved.Errors);
                _oldAddress!.Dispose();
                await Eventually.TrueAsync(() => cluster[Node.Hub].NotReady is null, "a member that has moved", Stop);
                break;
            case State.Fenced:
                var dismissed = await cluster.QsAsync(Node.Hub, "hub", "dismiss-restore", _stray.ToString(), "--timeout", "60");
                Assert.True(dismissed.ExitCode == 0, dismissed.Errors);
                break;
            case State.OwnerDown:
                await Live.StartAsync(TableCluster.NameOf(Node.Owner), Stop);
                break;
        }
    }

    private async Task ChangeRaftPortAsync()
    {
        var hub = TableCluster.NameOf(Node.Hub);
        await Live.StopAsync(hub);
        _oldAddress = new(Live.SettingsOf(hub).RaftEndpoint!);
        Live.Change(hub, settings => settings with
        {
            HubMembers = [new(settings.NodeId, new(IPAddress.Loopback, Ports.Free())), .. settings.HubMembers.Skip(1)],
        });
        await Live.StartAsync(hub, Stop);
    }

    private async Task HideLeaderAsync()
    {
        // A busy machine can cause an election at any time, and as the leader this member would have nothing to forward.
        var member = (HubEngine)cluster[Node.Hub].Services.GetRequiredService<HubServices>().Membership!;
        await member.Raft.Session!.Failover.RetireAsync();
        await AnnounceOthersAtAsync(IPAddress.Parse("127.0.0.2"));
        await Eventually.TrueAsync(() => cluster[Node.Hub].Status.CannotForward is not null, "a member that cannot forward writes", Stop);
    }

    /// <summary>They listen on the usual address in any case, and on a new port, because a peer first tries the last one.</summary>
    private async Task AnnounceOthersAtAsync(IPAddress address)
    {
        await Task.WhenAll(s_otherMembers.Select(Live.StopAsync));
        foreach (var member in s_otherMembers)
        {
            var ports = Live.SettingsOf(member).Ports with { Gateway = Ports.Free() };
            Live.Change(member, settings => settings with { Address = address, BindAddress = IPAddress.Loopback, Ports = ports });
            Live.Network(member).Target = ports.Gateway;
        }

        await Task.WhenAll(s_otherMembers.Select(member => Task.Run(() => Live.StartAsync(member, Stop))));
    }

    /// <summary>The hub's time jumps if its members start with clocks that are ahead. No token ends within this jump.</summary>
    private async Task CorrectTimeAsync()
    {
        await Task.WhenAll(Live.Hubs.Select(Live.StopAsync));
        cluster.Time.Ahead = TimeSpan.FromMinutes(10);
        await Task.WhenAll(Live.Hubs.Select(hub => Task.Run(() => Live.StartAsync(hub, Stop))));
        await cluster.Admin.Keyspace(Rows.Data).PutAsync("tick", "ahead", cancellation: Stop);
        cluster.Time.Ahead = TimeSpan.Zero;
        var corrected = await cluster.QsAsync(Node.Hub, "hub", "correct-time", "--timeout", "60");
        Assert.True(corrected.Output.StartsWith("set the hub's time back", StringComparison.Ordinal), corrected.Output + corrected.Errors);
        await cluster.SettleAsync();
    }

    /// <summary>A member without data whose two peers never start. Its start does not end, but its ports answer.</summary>
    private async Task StartEmptyMemberAsync()
    {
        HubMember[] members = [.. Enumerable.Range(7, 3).Select(i => new HubMember(NodeId.Parse($"hub-{i}"), new(IPAddress.Loopback, Ports.Free())))];
        Live.Add("hub-7", like: "hub-0");
        var settings = cluster.Prepare(Live.SettingsOf("hub-7") with { HubMembers = members, AdvertisedGateway = null }, "hub");
        var stop = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var starting = Task.Run(() => NodeHost.StartAsync(settings, TimeProvider.System, _ => { }, stop.Token));
        cluster.OtherHub = NodeAddress.Of(settings);
        _stopEmptyMember = async () =>
        {
            (cluster.OtherHub, _stopEmptyMember) = (null, () => Task.CompletedTask);
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
            stop.Dispose();
        };
        await Eventually.TrueAsync(
            () => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(open => open.Port == settings.Ports.Http),
            "the HTTP port of the empty member", Stop);
    }

    private async Task RestoreAsync(Func<Task> overwrite)
    {
        var (backup, restored, hub) = (cluster.PathOf("backup"), cluster.PathOf("restored"), TableCluster.NameOf(Node.Hub));
        var saved = await cluster.QsAsync(Node.Hub, "backup", backup, "--timeout", "60");
        Assert.True(saved.ExitCode == 0, saved.Errors);
        await overwrite();
        await cluster.SettleAsync();
        await Task.WhenAll(Live.Hubs.Select(Live.StopAsync));
        var run = await QsRun.StartAsync("restore", "--accept-loss", backup, restored);
        Assert.True(run.ExitCode == 0, run.Errors);
        Live.Change(hub, settings => settings with { DataDirectory = restored, HubMembers = [settings.HubMembers[0]] });
        await Live.StartAsync(hub, Stop);
        await Staging.ReachAsync(cluster.Admin, RolloutPhase.Held);
        await cluster.SettleAsync();
    }
}
