using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a node that has heard of a restore neither serves nor pulls the history before it, and only nodes are believed. Method: a real store with its
/// fence and sources, and the state machine of a replica alone.
/// </summary>
public sealed class RestoreTests : IDisposable
{
    private static readonly ClusterUuid Cluster = new(1, 2);
    private static readonly HistoryId Old = new(3, 4);
    private static readonly HistoryId New = Old.Restored(DateTimeOffset.FromUnixTimeSeconds(2_000), 1);
    private static readonly HistoryId Newer = New.Restored(DateTimeOffset.FromUnixTimeSeconds(3_000), 1);
    private static readonly NodeId Child = NodeId.Parse("eu-0");

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;

    public RestoreTests() => _hub = new(_directory.Sub("hub"));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private HistoryFence Fence => _hub.Store.Fence;

    private LogSource Source() =>
        new(NodeId.Parse("hub-0"), _hub.Store, new HubLogClock(_hub.Store, () => true, _time), new(), _time);

    private OpenPullRequest Request(HistoryId history, string gateway = "eu:1") =>
        new(Child, RegionName.Parse("eu"), gateway, Cluster, _hub.Store.Progress.Position with { History = history }, _hub.Store.Progress.Chain);

    [Fact]
    public void The_fence_keeps_the_newest_history_of_its_own_cluster_over_a_restart()
    {
        Assert.False(Fence.Hear(new(9, 9), New) || Fence.Hear(default, New) || Fence.Hear(Cluster, new(7, 7)));
        Assert.Equal((Old, false), (Fence.Newest, Fence.IsReplaced));
        Assert.True(Fence.Hear(Cluster, Newer, "node eu-0", "eu:1"));
        Assert.False(Fence.Hear(Cluster, New));
        _hub.Reopen();
        Assert.Equal((Newer, true, new HeardRestore(Newer, "node eu-0", "eu:1")), (Fence.Newest, Fence.IsReplaced, Fence.Unconfirmed));
        Assert.Equal((true, false, false), (Fence.Excludes(Cluster, New), Fence.Excludes(Cluster, Newer), Fence.Excludes(new(9, 9), Old)));
    }

    [Fact]
    public void A_confirmed_restore_stays_confirmed_over_a_restart()
    {
        Fence.HearFromUpstream(Cluster, New, isConfirmed: false);
        Assert.NotNull(Fence.Unconfirmed);
        Fence.HearFromUpstream(Cluster, New);
        _hub.Reopen();
        Assert.Equal((true, null), (Fence.IsReplaced, Fence.Unconfirmed));
    }

    [Fact]
    public async Task A_dismissed_restore_does_not_fence_again_after_a_restart_and_another_one_does()
    {
        Fence.Hear(Cluster, Newer);
        Fence.Dismiss(Newer);
        _hub.Reopen();
        using var source = Source();
        var answer = await source.OpenAsync(Request(Newer) with { Newest = Newer }, Stop);
        Assert.Equal((OpenPullStatus.Diverged, Old, Newer), (answer.Status, answer.Source.History, Assert.Single(answer.Dismissed!)));
        Assert.Equal((false, true), (Fence.IsReplaced, Fence.Excludes(Cluster, Newer)));

        // Even one whose clock was behind that of the mistake.
        await source.OpenAsync(Request(New), Stop);
        Assert.Equal((true, New), (Fence.IsReplaced, Fence.Newest));
    }

    [Fact]
    public void A_replica_without_data_knows_the_history_of_its_upstream_and_may_still_join_another_cluster()
    {
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        var fence = replica.Store.Fence;
        fence.HearFromUpstream(Cluster, New);
        fence.HearFromUpstream(Cluster, Old);
        Assert.Equal((New, true, false), (fence.Newest, fence.Excludes(Cluster, Old), fence.IsReplaced));
        fence.HearFromUpstream(new(9, 9), Old);
        Assert.Equal(Old, fence.Newest);
    }

    [Fact]
    public async Task A_source_that_hears_of_a_restore_ends_its_sessions_and_tells_its_other_children()
    {
        using var source = Source();
        var open = await source.OpenAsync(Request(Old) with { Child = NodeId.Parse("us-0") }, Stop);
        Assert.Equal(OpenPullStatus.Open, open.Status);
        Assert.Equal(OpenPullStatus.Unavailable, (await source.OpenAsync(Request(Old) with { Newest = New }, Stop)).Status);
        Assert.Equal(PageStatus.SessionLost, (await source.NextAsync(new(open.Session, 0, default, 1_000, TimeSpan.Zero), Stop)).Status);
        var again = await source.OpenAsync(Request(Old), Stop);
        Assert.Equal((OpenPullStatus.Unavailable, New, true), (again.Status, again.Source.History, again.IsRestoreUnconfirmed));
        Assert.Null(source.Describe().Age);
    }

    [Theory]
    [InlineData("eu:1", true)]
    [InlineData("", false)]
    public async Task The_position_of_a_node_is_believed_and_that_of_an_application_is_not(string gateway, bool isBelieved)
    {
        using var source = Source();
        await source.OpenAsync(Request(New, gateway) with { Newest = gateway.Length == 0 ? New : default }, Stop);
        Assert.Equal(isBelieved, Fence.IsReplaced);
    }

    [Fact]
    public async Task A_child_that_knows_of_a_restore_gets_no_snapshot_from_before_it()
    {
        using var source = new SnapshotSource(NodeId.Parse("hub-0"), _hub.Store, null, new(), _time);
        Assert.Equal(SnapshotStatus.Unavailable, (await source.OpenAsync(new(Child, RegionName.Parse("eu"), Cluster) { Newest = New }, Stop)).Status);
        Assert.False(Fence.IsReplaced);
    }

    [Fact]
    public async Task A_child_counts_as_a_downstream_while_it_pulls()
    {
        using var source = Source();
        await source.OpenAsync(Request(Old), Stop);
        Assert.Equal((true, false), (source.IsPulledBy("eu:1"), source.IsPulledBy("us:1")));
        _time.Advance(TimeSpan.FromSeconds(6));
        Assert.False(source.IsPulledBy("eu:1"));
    }

    [Theory]
    [InlineData(OpenPullStatus.Open)]
    [InlineData(OpenPullStatus.TooOld)]
    internal void A_replica_that_has_heard_of_a_restore_takes_neither_page_nor_snapshot_of_the_history_before(OpenPullStatus status)
    {
        var (machine, effects) = (new PullStateMachine(new(), new Random(1), Child), new List<PullAction>());
        PullAction Step(PullEvent happened)
        {
            effects.Clear();
            machine.Step(happened, effects);
            return effects[0];
        }

        machine.Reset(_hub.Store.Progress);
        var attempt = Assert.IsType<PullAction.Open>(Step(new PullEvent.LinkUp(NodeId.Parse("hub-0"), Others: 1))).Attempt;
        var answer = new OpenPullAnswer(OpenPullStatus.Open, 1, Cluster, _hub.Store.Progress.Position, new(1), new(1), [NodeId.Parse("hub-0")], default);
        Assert.IsType<PullAction.Next>(Step(new PullEvent.Opened(attempt, answer)));

        machine.Newest = (Cluster, New);
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        attempt = Assert.IsType<PullAction.Wait>(Step(new PullEvent.PageArrived(attempt, 0, Pages.Of(_hub, 2, 3)))).Attempt;
        attempt = Assert.IsType<PullAction.Open>(Step(new PullEvent.WaitOver(attempt))).Attempt;
        Assert.IsType<PullAction.LeaveSource>(Step(new PullEvent.Opened(attempt, answer with { Status = status })));
    }

    /// <summary>The hub was restored at second 2,000 to revision 50, of second 1,000. A revision is also its chain, unless the log is of the new history.</summary>
    [Theory]
    [InlineData(51, 1_001, 51, 1_000, true)]
    [InlineData(50, 1_000, 51, 1_000, false)]
    [InlineData(40, 900, 51, 1_000, false)]
    [InlineData(60, 1_100, 61, 1_000, true)]
    [InlineData(60, 1_100, 500, 1_000, true)]
    [InlineData(60, 1_100, 500, 2_500, true)]
    [InlineData(40, 900, 500, 1_000, false)]
    public void Old_data_is_archived_if_it_may_go_beyond_the_restored_revision(long revision, long second, long oldest, long floor, bool isArchived)
    {
        var own = new StoreProgress { Position = new(LogId.Main, Old, new(revision)), Chain = new(0, (ulong)revision), LogTime = new(second * 1_000) };
        var snapshot = new StoreProgress
        {
            Position = new(LogId.Main, New, new(600)), Oldest = new(oldest), OldestChain = oldest == 51 ? new(0, 50) : new(1, 1),
            OperationsFloor = new(floor * 1_000),
        };
        Assert.Equal(isArchived, DroppedWrites.AreIn(own, snapshot));
        Assert.False(DroppedWrites.AreIn(own, snapshot with { Position = snapshot.Position with { History = Old } }));
    }

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }
}
