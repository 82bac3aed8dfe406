using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Testing.SnapshotRegion;

namespace Quicksilver.Storage.Tests;

/// <summary>
/// Goal: a store takes stubs only where they belong, and loses no value that it owns by a snapshot. Method: snapshots between real stores of a sharded region.
/// </summary>
public sealed class SnapshotStubsTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static byte[] Write(SnapshotHeader header)
    {
        var bytes = new ByteWriter();
        header.Write(bytes);
        return bytes.ToArray();
    }

    [Fact]
    public void The_bytes_of_a_header_with_stubs_are_those_of_the_golden_file()
    {
        var progress = new StoreProgress { Cluster = new(1, 2), Position = new(LogId.Main, new(3, 4), new(5)), Oldest = new(6), HasStubs = true };
        var header = new SnapshotHeader(NodeId.Parse("hub-0"), progress, new(7), 0x0102030405060708) { StubsFor = RegionName.Parse("eu") };
        var golden = Golden.Check("snapshot-header-stubs", Write(header));
        Assert.Equal(5, golden[0]);
        Assert.Equal(header, SnapshotHeader.Read(golden));
        Assert.Throws<MalformedDataException>(() => SnapshotHeader.Read(golden.AsSpan(..^1)));
        Assert.Throws<MalformedDataException>(() => SnapshotHeader.Read(Write(header with { StubsFor = null })));
        Assert.Throws<MalformedDataException>(() => SnapshotHeader.Read(Write(header with { Progress = progress with { HasStubs = false } })));
    }

    [Fact]
    public void A_stub_is_refused_unless_the_header_allows_it_and_the_row_may_be_one()
    {
        var (stub, key) = (StubRow(ValueOf("k")), new byte[] { 0, 0, 0, 1, (byte)'k' });
        SnapshotSections.Require(SnapshotSection.Rows, key, stub, hasStubs: true);
        Assert.Throws<MalformedDataException>(() => SnapshotSections.Require(SnapshotSection.Rows, key, stub, hasStubs: false));
        Assert.Throws<MalformedDataException>(() => SnapshotSections.Require(SnapshotSection.Rows, key, StubRow("small"), hasStubs: true));
        Assert.Throws<MalformedDataException>(() => SnapshotSections.Require(SnapshotSection.Rows, [0, 0, 0, 0, (byte)'k'], stub, hasStubs: true));
        Assert.Throws<MalformedDataException>(() => SnapshotSections.Require(SnapshotSection.Rows, [0, 0, 0, 1, .. ValueKeys.Heads, 1], stub, hasStubs: true));
    }

    [Fact]
    public async Task An_owner_keeps_its_values_when_an_edge_repairs_it_except_the_corrupted_and_the_changed()
    {
        using var region = new SnapshotRegion();
        var (owner, owned) = (await region.JoinAsync("eu-a", Stop), OwnedBy("eu-a"));
        Overwrite(owner, HubStore.Flags, owned[0], [0xff]);
        var other = new ByteWriter();
        DataRow.Write(other, new(1), LogTime.None, default, new byte[ValueBytes]);
        Overwrite(owner, HubStore.Flags, owned[1], other.WrittenSpan);
        Overwrite(owner, KeyspaceId.Catalog, "flags", [0xff]);

        await CopyAsync(await region.JoinAsync("eu-edge", Stop), owner, Stop);
        region.Close(owner);
        Assert.Equal(owned[2..], ValuesIn(region.Open("eu-a")));
    }

    [Fact]
    public async Task A_former_full_copy_keeps_only_what_it_owns_also_of_a_keyspace_with_a_new_id()
    {
        using var region = new SnapshotRegion();
        var (hub, id) = (region.Hub, new KeyspaceId(4));
        var full = region.Open("eu-a", region: null);
        await CopyAsync(hub.Store, full, Stop);
        region.Close(full);
        hub.Apply(hub.Commands.Drop("flags"), hub.Commands.Create("flags"));
        hub.Apply([.. Keys.Select(key => hub.Commands.Put(id, key, ValueOf(key)))]);

        var owner = region.Open("eu-a");
        await CopyAsync(await region.JoinAsync("eu-edge", Stop), owner, Stop);
        Assert.Equal(OwnedBy("eu-a", id), ValuesIn(owner, id));
    }

    [Fact]
    public async Task Without_disk_space_for_its_values_an_owner_keeps_the_old_database()
    {
        using var region = new SnapshotRegion();
        var (owner, edge) = (await region.JoinAsync("eu-a", Stop), await region.JoinAsync("eu-edge", Stop));
        using var source = SourceOf(edge);
        using var snapshot = await ReceiveAsync(owner, source, edge.Options.Node, Stop);
        region.FreeBytes = ValueBytes;
        Assert.Equal(StorageFault.Io, Assert.Throws<StorageException>(() => owner.Install(snapshot)).Fault);
        Assert.Equal(1, owner.Progress.FullCopies);

        region.FreeBytes = long.MaxValue;
        owner.Install(snapshot);
        Assert.Equal(OwnedBy("eu-a"), ValuesIn(owner));
    }

    [Fact]
    public async Task A_snapshot_with_a_stub_in_a_system_keyspace_is_not_installed()
    {
        using var region = new SnapshotRegion();
        var (edge, next) = (await region.JoinAsync("eu-edge", Stop), region.Open("eu-next"));
        Overwrite(edge, new(3), "us", StubRow(ValueOf("us")));
        var refusal = await Assert.ThrowsAsync<StorageException>(() => CopyAsync(edge, next, Stop));
        Assert.Contains("stub in 'quicksilver.regions'", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(Revision.None, next.Progress.Position.Revision);
    }

    [Fact]
    public async Task Added_keyspaces_bring_their_stubs_and_no_earlier_pass_of_the_mover_counts()
    {
        using var region = new SnapshotRegion();
        var (held, wanted) = (Only("quicksilver.regions"), Only("quicksilver.regions", "flags"));
        var owner = region.Open("eu-a");
        (ShardPass Pass, ShardGoal Goal) BeginPass()
        {
            using var view = owner.AcquireView();
            var goal = ShardGoal.Of(view, owner.Shards.Of(view));
            return (new(owner, owner.Shards.Of(view), goal), goal);
        }

        await CopyAsync(region.Hub.Store, owner, Stop, held);
        var before = BeginPass();
        Assert.False(owner.Progress.HasStubs);
        await CopyAsync(region.Hub.Store, owner, Stop, wanted, held);
        Assert.False(before.Pass.TrySettle());
        Assert.True(owner.Progress.HasStubs);
        Assert.Equal(OwnedBy("eu-a"), ValuesIn(owner));

        // The same subscription again, this time without the values.
        var settled = BeginPass();
        Assert.True(settled.Pass.TrySettle());
        owner.Subscribe(held);
        await CopyAsync(await region.JoinAsync("eu-edge", Stop), owner, Stop, wanted, held);
        Assert.Equal(settled.Goal, BeginPass().Goal);
        Assert.False(ShardPass.IsSettled(owner, settled.Goal));

        await CopyAsync(region.Hub.Store, owner, Stop, Subscription.All, wanted);
        Assert.True(owner.Progress.HasStubs);
    }
}
