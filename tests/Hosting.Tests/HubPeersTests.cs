using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a member waits for a copy that is of use, as long as it takes. Method: a hub without other members, on a fake clock; answers of a leader.
/// </summary>
public sealed class HubPeersTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task A_joining_member_asks_for_a_snapshot_until_somebody_answers()
    {
        var time = new PausesTime();
        var settings = new NodeSettings { Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-1"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data") };
        using var data = DataDirectory.Take(settings.DataDirectory);
        using var store = NodeStore.Open(data, new() { Node = settings.NodeId });
        var peers = new HubPeers(settings, data, new(settings, data, table: null, time), time, NullLoggerFactory.Instance);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var filling = peers.FillAsync(store, end.Token);
        await Eventually.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return filling.IsCompleted || time.Pauses > 100;
            },
            "a hundred questions", Stop);
        Assert.False(filling.IsCompleted);
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => filling);
    }

    [Fact]
    public void A_member_that_is_behind_copies_as_much_as_the_leader_has_where_there_is_one()
    {
        var leader = new HubMembersAnswer(HubAnswerStatus.Ok, [], null, new(20), null, []);
        Assert.Equal(new LogIndex(20), HubPeers.Needed(new(10), leader));
        Assert.Equal(new LogIndex(30), HubPeers.Needed(new(30), leader));
        Assert.Equal(new LogIndex(10), HubPeers.Needed(new(10), leader: null));
    }

    [Fact]
    public async Task A_member_that_is_behind_tries_no_more_where_it_was_removed()
    {
        var settings = new NodeSettings { Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-1"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data") };
        using var data = DataDirectory.Take(settings.DataDirectory);
        var peers = new HubPeers(settings, data, new(settings, data, table: null, TimeProvider.System), TimeProvider.System, NullLoggerFactory.Instance);
        var (own, other) = (new ClusterUuid(1, 2), new ClusterUuid(3, 4));
        HubMembersAnswer Answer(string member, ClusterUuid cluster) => new(HubAnswerStatus.Ok, [new(NodeId.Parse(member), "127.0.0.1:1")], null, default, null, [], cluster);
        Assert.Throws<MemberRemovedException>(() => peers.RequireMember(Answer("hub-0", own), own));

        // Another hub, or nobody, says nothing of it.
        peers.RequireMember(Answer("hub-1", own), own);
        peers.RequireMember(Answer("hub-0", other), own);
        peers.RequireMember(leader: null, own);
    }

    /// <summary>Counts what waits for the clock.</summary>
    private sealed class PausesTime : FakeTimeProvider
    {
        private int _pauses;

        public int Pauses => Volatile.Read(ref _pauses);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Interlocked.Increment(ref _pauses);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }

    public void Dispose() => _directory.Dispose();
}
