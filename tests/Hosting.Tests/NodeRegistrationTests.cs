using System.Net;
using Microsoft.Extensions.Time.Testing;
using Orleans;
using Orleans.Runtime;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: nodes find each other in the membership table, and nothing that the store does ends or blocks one. Method: nodes that take their steps by turns, on a
/// fake clock, with a table in memory that is emptied, fails and hangs.
/// </summary>
public sealed class NodeRegistrationTests
{
    private static readonly ClusterUuid s_cluster = new(1, 1);

    private readonly FakeTimeProvider _time = new(new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly MemoryMembershipTable _store = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class Node : IRegisteredNode
    {
        private readonly TimeProvider _time;
        private readonly string _name;
        private readonly ClusterUuid _cluster;
        private readonly int _port;

        public Node(NodeRegistrationTests tests, string name, int port, ClusterUuid? cluster = null, int generation = 1)
        {
            (_time, _name, _port, _cluster, Generation) = (tests._time, name, port, cluster ?? s_cluster, generation);
            Registration = new(
                async _ =>
                {
                    await tests._store.InitializeMembershipTable(true);
                    return new(tests._store);
                },
                new(NodeId.Parse(name), new(IPAddress.Loopback, port), _time), "the store", _time, Log);
            Registration.Register(this);
        }

        public NodeRegistration Registration { get; }

        public LineLogger<NodeRegistration> Log { get; } = new();

        public int Generation { get; private set; }

        public TimeSpan ClockError { get; init; }

        public IEnumerable<string> Sees => Registration.View!.Running.Select(node => node.Node.Value).Order();

        public MembershipEntry NewRow()
        {
            var row = MemoryMembershipTable.Row(_port, Generation);
            (row.SiloName, row.HostName) = (_name, new RowLabel(_cluster, new(2, 3), 4).ToHostName("host"));
            row.IAmAliveTime = _time.GetUtcNow().UtcDateTime + ClockError;
            return row;
        }

        public Task RejoinAsync(CancellationToken cancellation)
        {
            Generation++;
            return Task.CompletedTask;
        }
    }

    private async Task RunAsync(int seconds, params Node[] nodes)
    {
        for (var i = 0; i < seconds; i++)
        {
            foreach (var node in nodes)
            {
                await node.Registration.StepAsync(Stop);
            }

            _time.Advance(NodeRegistration.Period);
        }
    }

    private IEnumerable<(int Port, int Generation)> Active =>
        _store.Table!.Value.Rows.Where(row => row.Status == SiloStatus.Active).Select(row => (row.ProxyPort, row.SiloAddress.Generation)).Order();

    [Fact]
    public async Task Nodes_find_each_other_whatever_their_clocks_say_and_then_write_only_heartbeats()
    {
        Node[] nodes = [new(this, "a", 1), new(this, "b", 2) { ClockError = TimeSpan.FromDays(-1) }, new(this, "c", 3) { ClockError = TimeSpan.FromDays(1) }];
        await RunAsync(60, nodes);
        Assert.Equal(["b", "c"], nodes[0].Sees);
        Assert.Equal(["a", "c"], nodes[1].Sees);
        Assert.Equal(new RowLabel(s_cluster, new(2, 3), 4), nodes[0].Registration.View!.Running[0].Label);
        Assert.Equal(3, _store.Writes);
    }

    [Fact]
    public async Task A_silent_node_is_not_a_neighbour_but_is_not_declared_dead_and_is_one_again_with_its_next_heartbeat()
    {
        var (a, b) = (new Node(this, "a", 1), new Node(this, "b", 2));
        await RunAsync(3, a, b);
        await RunAsync(90, a);
        Assert.Empty(a.Sees);
        Assert.Equal([(1, 1), (2, 1)], Active);

        await RunAsync(2, b, a);
        Assert.Equal(["b"], a.Sees);
    }

    [Fact]
    public async Task A_node_that_stops_is_not_a_neighbour_at_once()
    {
        var (a, b) = (new Node(this, "a", 1), new Node(this, "b", 2));
        await RunAsync(3, a, b);
        await b.Registration.LeaveAsync(Stop);
        await RunAsync(1, a);
        Assert.Empty(a.Sees);
    }

    [Fact]
    public async Task An_emptied_store_gets_its_rows_again_and_no_node_misses_a_neighbour_meanwhile()
    {
        var (a, b) = (new Node(this, "a", 1), new Node(this, "b", 2));
        await RunAsync(3, a, b);
        _store.Table = null;
        for (var i = 0; i < 3; i++)
        {
            await RunAsync(1, a, b);
            Assert.Equal(["b"], a.Sees);
        }

        Assert.Equal([(1, 1), (2, 1)], Active);
    }

    [Fact]
    public async Task A_store_that_fails_is_reported_once_and_its_time_counts_against_no_node()
    {
        var (a, b) = (new Node(this, "a", 1), new Node(this, "b", 2));
        await RunAsync(3, a, b);
        _store.Before = () => throw new IOException("no route");
        await RunAsync(120, a, b);
        Assert.Equal(TimeSpan.FromSeconds(120), a.Registration.AwayFor);
        Assert.Contains("does not answer: no route", Assert.Single(a.Log.Lines), StringComparison.Ordinal);

        _store.Before = () => Task.CompletedTask;
        await RunAsync(1, a);
        Assert.Null(a.Registration.AwayFor);
        Assert.Equal(["b"], a.Sees);
        Assert.Contains("answers again after 120 s", a.Log.Lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_that_hangs_ends_the_wait()
    {
        var node = new Node(this, "a", 1);
        await RunAsync(1, node);
        _store.Before = () => new TaskCompletionSource().Task;
        var step = node.Registration.StepAsync(Stop);
        Assert.False(step.IsCompleted);
        _time.Advance(MembershipStores.AnswerLimit);
        await step;
        Assert.NotNull(node.Registration.AwayFor);
    }

    [Fact]
    public async Task The_rows_of_earlier_runs_are_marked_as_dead_and_those_of_a_running_namesake_are_not()
    {
        await RunAsync(1, new(this, "a", 1), new(this, "a", 2));
        var (restarted, foreign) = (new Node(this, "a", 1, generation: 2), new Node(this, "a", 3, cluster: new(9, 9)));
        await RunAsync(1, restarted, foreign);
        Assert.Equal([(1, 2), (2, 1), (3, 1)], Active);

        await RunAsync(40, restarted, foreign);
        Assert.Equal([(1, 2), (3, 1)], Active);
        await RunAsync(40, restarted);
        Assert.Equal([(1, 2), (3, 1)], Active);
    }

    [Fact]
    public async Task A_silo_sees_older_silos_only_once_it_is_active_and_never_its_own_death()
    {
        var node = new Node(this, "a", 1);
        _store.Table = (40, [MemoryMembershipTable.Row(7), MemoryMembershipTable.Row(8, status: SiloStatus.Dead), MemoryMembershipTable.Row(1, status: SiloStatus.Dead)]);
        await RunAsync(1, node, new(this, "b", 2));
        await RunAsync(1, node);
        var own = MemoryMembershipTable.Row(1, status: SiloStatus.Joining);
        var table = new SiloTable(own.SiloAddress, () => node.Registration.View);
        await table.InsertRow(own, (await table.ReadAll()).Version.Next());
        Assert.Single((await table.ReadAll()).Members);

        await table.UpdateRow(MemoryMembershipTable.Row(1), "", (await table.ReadAll()).Version.Next());
        await table.UpdateRow(MemoryMembershipTable.Row(7, status: SiloStatus.Dead), "", (await table.ReadAll()).Version.Next());
        var read = await table.ReadAll();
        Assert.Equal([(1, SiloStatus.Active), (7, SiloStatus.Active)], read.Members.Select(row => (row.Item1.ProxyPort, row.Item1.Status)).Order());
        Assert.InRange(read.Version.Version, _store.Table!.Value.Version, int.MaxValue);
    }
}
