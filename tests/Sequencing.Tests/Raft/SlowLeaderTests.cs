using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>Goal: a leader that cannot do its work leaves it to one that can. Method: three members or one, and a leader that lacks something.</summary>
public sealed class SlowLeaderTests : IDisposable
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task A_leader_that_cannot_read_or_apply_hands_over()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);

        // As after minutes in which it could not read what expires.
        var damaged = await hub.LeaderAsync(Stop);
        damaged.Engine!.Expiry.OnStuck();
        await WaitForOtherAsync(hub, damaged);

        var slow = await hub.LeaderAsync(Stop);
        Revision last;
        using (new HeldStore(slow.Store!))
        {
            _ = slow.Engine!.Sequencer.CommitAsync([commands.Put(new(1), "a", "1")], Stop).AsTask();
            await Eventually.TrueAsync(() => slow.Engine.Clock.Age > TimeSpan.FromSeconds(1), "a member that knows that it is late", Stop);
            await WaitForOtherAsync(hub, slow);
            last = Assert.Single(await hub.CommitAsync([commands.Put(new(1), "b", "1")], Stop)).Revision;
        }

        await hub.WaitForEqualAsync(last, Stop);
    }

    [Fact]
    public async Task A_hub_of_one_keeps_its_leader_while_the_disk_stalls()
    {
        var self = NodeId.Parse("hub-0");
        using var data = DataDirectory.Take(_directory.Sub("one"));
        using var store = NodeStore.Open(data, StoreOptions.For(self));
        StalledDisk? disk = null;
        var raft = new RaftNodeOptions
        {
            Self = self, Members = [new(self, new(IPAddress.Loopback, Ports.Free()))], LogDirectory = data.RaftPath,
            ElectionTimeout = TimeSpan.FromMilliseconds(100), Disk = real => disk = new(real),
        };
        ulong numbers = 0;
        await using var engine = await HubEngine.OpenAsync(
            store, raft, null, new(), TimeProvider.System, () => Interlocked.Increment(ref numbers), NullLoggerFactory.Instance, Stop);
        await Eventually.TrueAsync(() => !store.Progress.Cluster.IsNone && engine.Raft.Leadership.IsLeader, "a formed hub", Stop);
        var term = engine.Raft.Leadership.Term;

        // Five times as long as three members would bear it.
        disk!.Stall(TimeSpan.FromSeconds(1));
        var outcome = Assert.Single(await engine.Sequencer.CommitAsync([new Commands(engine.Clock.Now).Create("flags")], Stop));
        Assert.Equal((CommitKind.Committed, term), (outcome.Kind, engine.Raft.Leadership.Term));
    }

    /// <summary>Where the others are held up, the election may end with the same member once more, and it hands over again only after a minute.</summary>
    private static Task WaitForOtherAsync(HubMembers hub, HubMembers.Member leader) =>
        Eventually.TrueAsync(() => hub.Leader is { } other && other != leader, "another leader", Stop, 2 * Eventually.Deadline);

    public void Dispose() => _directory.Dispose();
}
