using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a hub whose disk is nearly full refuses new data before it is in the Raft log, and one of whose members is full goes on. Method: real engines,
/// whose disks say how much space they have.
/// </summary>
public sealed class DiskSpaceTests : IDisposable
{
    private static readonly KeyspaceId Flags = new(1);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();

    [Fact]
    public async Task A_hub_of_one_without_space_refuses_puts_and_takes_deletes_until_there_is_space_again()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 1, Stop);
        var (member, commands) = (hub.Members[0], new Commands(hub.LogTime));
        await hub.CommitAsync([commands.Create("flags"), commands.Put(Flags, "a", "1"), commands.Put(Flags, "b", "1")], Stop);

        var (engine, store) = (member.Engine!, member.Store!);
        await SetAsync(HubMembers.MinFreeDiskBytes - 1, DiskRoom.DeletesOnly);
        var entries = engine.Raft.LogEntries;
        var refused = Assert.Single(await engine.Sequencer.CommitAsync([commands.Put(Flags, "c", "1")], Stop));
        Assert.Equal((CommitKind.Unavailable, store.Disk.Problem), (refused.Kind, refused.Problem));
        Assert.Equal(entries, engine.Raft.LogEntries);

        // Each of a batch for itself.
        var outcomes = await engine.Sequencer.CommitAsync([commands.Put(Flags, "c", "1"), commands.Delete(Flags, "a"), commands.DeletePrefix(Flags, "x")], Stop);
        Assert.Equal([CommitKind.Unavailable, CommitKind.Committed, CommitKind.Committed], outcomes.Select(outcome => outcome.Kind));

        // Access can be revoked, and space can be freed, until the disk is all but full.
        await SetAsync(DiskGate.MinFreeBytesForAccess, DiskRoom.None);
        ReadOnlyMemory<byte> Revocation() => commands.Put(new(2), "principal/app", "read flags\n");
        outcomes = await engine.Sequencer.CommitAsync([commands.Create("quicksilver.access"), commands.Delete(Flags, "b"), commands.Put(Flags, "c", "1")], Stop);
        Assert.Equal([CommitKind.Committed, CommitKind.Committed, CommitKind.Unavailable], outcomes.Select(outcome => outcome.Kind));
        Assert.Equal(CommitKind.Committed, Assert.Single(await engine.Sequencer.CommitAsync([Revocation()], Stop)).Kind);

        await SetAsync(0, DiskRoom.None);
        await Eventually.TrueAsync(() => store.Disk.Problem!.Contains("has 0 MiB", StringComparison.Ordinal), "a full disk", Stop);
        Assert.Equal(CommitKind.Unavailable, Assert.Single(await engine.Sequencer.CommitAsync([Revocation()], Stop)).Kind);
        Assert.Equal(CommitKind.Unavailable, Assert.Single(await engine.Sequencer.CommitAsync([commands.Delete(Flags, "b")], Stop)).Kind);
        Assert.NotNull(await engine.Sequencer.ReadBarrierAsync(Stop));

        // What the hub itself deletes brings room back.
        var unused = commands.Transaction(Flags, [Mutation.DeletePart(ValueKeys.HeadOf(ValueId.New()))]);
        Assert.Equal(CommitKind.Committed, Assert.Single(await engine.Sequencer.CommitAsync([unused], Stop)).Kind);

        await SetAsync(null, DiskRoom.Enough);
        Assert.Equal(CommitKind.Committed, Assert.Single(await engine.Sequencer.CommitAsync([commands.Put(Flags, "c", "1")], Stop)).Kind);

        Task SetAsync(long? free, DiskRoom room)
        {
            member.FreeBytes = free;
            return Eventually.TrueAsync(() => store.Disk.Room == room, $"{room}", Stop);
        }
    }

    [Fact]
    public async Task A_member_that_copies_the_change_log_of_another_one_waits_before_its_disk_is_full()
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        using var log = new LogSource(NodeId.Parse("hub-0"), hub.Store, new HubLogClock(hub.Store, () => true, TimeProvider.System), new(), TimeProvider.System);
        using var copy = new ReplicaStore(_directory.Sub("copy"), "hub-1") { FreeBytes = HubMembers.MinFreeDiskBytes - 1 };
        var download = new LogDownload(new(NodeId.Parse("hub-1"), RegionName.Parse("hub"), ""), copy.Store);
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => download.CopyAsync(log, hub.Store.Progress.Position.Revision, Stop));
        Assert.Equal($"{copy.Store.Disk.Problem}.", refused.Message);
        Assert.True(copy.Store.Progress.Cluster.IsNone);
    }

    [Fact]
    public async Task A_leader_without_space_hands_over_and_a_follower_without_space_holds_nobody_up()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop);
        var commands = new Commands(hub.LogTime);
        await hub.CommitAsync([commands.Create("flags")], Stop);
        var full = await hub.LeaderAsync(Stop);
        full.FreeBytes = 0;
        await Eventually.TrueAsync(() => full.Store!.Disk.Room == DiskRoom.None, "a full disk", Stop);

        // Where the others are held up, an election may end with it once more, and it hands over again only after a minute.
        var patience = 2 * Eventually.Deadline;
        await Eventually.TrueAsync(() => hub.Leader is { } leader && leader != full, "a leader with space", Stop, patience);
        Assert.Equal(CommitKind.Committed, Assert.Single(await hub.CommitAsync([commands.Put(Flags, "a", "1")], Stop, patience)).Kind);
        await hub.WaitForEqualAsync(new(2), Stop);
    }

    public void Dispose() => _directory.Dispose();
}
