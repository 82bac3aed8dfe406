using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;
using static Quicksilver.Testing.SnapshotRegion;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a node of a sharded region never receives values that it does not keep, and no other receiver ever gets a stub. Method: sources and downloads on real
/// stores of a hub, two owners and an edge.
/// </summary>
public sealed class ShardedSnapshotTests : IDisposable
{
    private const string Reason = "is in a sharded region and has only some of the values";

    private static readonly NodeId HubNode = NodeId.Parse("hub-0");

    private readonly SnapshotRegion _region = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeStore Hub => _region.Hub.Store;

    private static OpenSnapshotRequest Request(string node, string region = "eu") => new(NodeId.Parse(node), RegionName.Parse(region), default) { AcceptsStubs = true };

    /// <summary>A source behind a link that breaks after some blocks.</summary>
    private sealed class Link(ISnapshotSource source, int blocks = int.MaxValue) : ISnapshotSource
    {
        private int _blocks;

        public int Opened { get; private set; }

        public ValueTask<OpenSnapshotAnswer> OpenAsync(OpenSnapshotRequest request, CancellationToken cancellation)
        {
            Opened++;
            return source.OpenAsync(request, cancellation);
        }

        public ValueTask<NextBlockAnswer> NextAsync(NextBlockRequest request, CancellationToken cancellation) =>
            ++_blocks > blocks ? ValueTask.FromException<NextBlockAnswer>(new TimeoutException()) : source.NextAsync(request, cancellation);

        public ValueTask CloseAsync(long session, CancellationToken cancellation) => source.CloseAsync(session, cancellation);
    }

    [Theory]
    [InlineData("eu-a")]
    [InlineData("eu-edge")]
    public async Task A_node_receives_only_the_values_that_it_keeps_and_no_log(string node)
    {
        var store = _region.Open(node);
        using var source = SourceOf(Hub);
        using var snapshot = await ReceiveAsync(store, source, HubNode, Stop);
        store.Install(snapshot);

        Assert.Equal(OwnedBy(node), ValuesIn(store));
        Assert.Equal((true, Hub.Progress.Position.Revision.Next), (store.Progress.HasStubs, store.Progress.Oldest));
        Assert.InRange(snapshot.ReceivedBytes, (OwnedBy(node).Length + 1) * ValueBytes, (OwnedBy(node).Length + 3) * ValueBytes);
        Assert.InRange(snapshot.Header!.EstimatedBytes, snapshot.ReceivedBytes - ValueBytes, snapshot.ReceivedBytes);
        using var view = store.AcquireView();
        using var small = view.Get(HubStore.Flags, "small"u8);
        using var plain = view.Get(Plain, "k0"u8);
        Assert.Equal((2, ValueBytes), (small.Row.Value.Length, plain.Row.Value.Length));
    }

    [Fact]
    public async Task Values_in_blob_files_count_by_the_receivers_share_and_a_block_does_not_read_them_all()
    {
        const int Count = 24, Bytes = 100_000;
        var random = new Random(1);
        for (var i = 0; i < Count; i++)
        {
            _region.Hub.ApplyOne(_region.Hub.Commands.Put(HubStore.Flags, $"large{i}", random.GetString("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", Bytes)));
        }

        Hub.Flush();
        using var source = SourceOf(Hub, sampleBytes: 20_000);
        var (edge, owner) = (await source.OpenAsync(Request("eu-edge"), Stop), await source.OpenAsync(Request("eu-a"), Stop));
        Assert.InRange(SnapshotHeader.Read(edge.Header.Span).EstimatedBytes, 1, Bytes / 10);
        Assert.InRange(SnapshotHeader.Read(owner.Header.Span).EstimatedBytes, Count * Bytes * 0.3, Count * Bytes * 0.6);

        // All stubs would fit into this block.
        var block = await source.NextAsync(new(edge.Session, SnapshotSection.Rows, new(new byte[] { 0, 0, 0, 1, (byte)'l' }), 5_000), Stop);
        Assert.Equal("large0"u8.ToArray(), SnapshotBlockReader.Read(block.Block.Span, SnapshotSection.Rows, [0, 0, 0, 1, (byte)'l']).LastKey![4..]);
    }

    [Fact]
    public async Task A_region_without_a_table_gets_the_same_bytes_as_a_receiver_that_accepts_no_stubs()
    {
        using var source = SourceOf(Hub);
        var (asked, old) = (await source.OpenAsync(Request("us-0", "us"), Stop), await source.OpenAsync(Request("eu-0") with { AcceptsStubs = false }, Stop));
        Assert.Equal(3, asked.Header.Span[0]);
        Assert.Equal(old.Header.Memory.ToArray(), asked.Header.Memory.ToArray());
        for (var section = SnapshotSection.Rows; section < SnapshotSection.End; section++)
        {
            Assert.Equal(
                (await source.NextAsync(new(old.Session, section, default, 5_000), Stop)).Block.Memory.ToArray(),
                (await source.NextAsync(new(asked.Session, section, default, 5_000), Stop)).Block.Memory.ToArray());
        }
    }

    [Fact]
    public async Task A_node_that_does_not_replicate_the_table_gets_all_values()
    {
        var partial = _region.Open("eu-partial");
        await CopyAsync(Hub, partial, Stop, Only("flags"));
        Assert.Equal(Keys, ValuesIn(partial));
        Assert.False(partial.Progress.HasStubs);
    }

    [Fact]
    public async Task A_source_with_stubs_refuses_all_who_need_its_values_and_serves_other_keyspaces()
    {
        var owner = await _region.JoinAsync("eu-a", Stop);
        using var source = SourceOf(owner);
        OpenSnapshotRequest[] refused =
        [
            Request("eu-old") with { AcceptsStubs = false }, Request("hub-1") with { AcceptsStubs = false, WithKeptRows = true }, Request("us-0", "us"),
            Request("eu-partial") with { Keyspaces = ["flags"] },
        ];
        foreach (var request in refused)
        {
            Assert.Equal(new(SnapshotStatus.NotHeld, 0, default) { LacksValues = true }, await source.OpenAsync(request, Stop));
        }

        var embedded = _region.Open("app-0", region: null);
        Assert.Contains(Reason, (await Assert.ThrowsAsync<InvalidOperationException>(() => CopyAsync(owner, embedded, Stop))).Message, StringComparison.Ordinal);
        Assert.False((await CopyAsync(owner, embedded, Stop, Only("plain"))).Progress.HasStubs);
        Assert.False((await CopyAsync(owner, _region.Open("eu-b"), Stop, Only("plain", "quicksilver.regions"))).Progress.HasStubs);

        // The flag outlives the last stub.
        owner.Subscribe(Only("plain"));
        Assert.True(owner.Progress.HasStubs);
        Assert.Equal(SnapshotStatus.Ok, (await source.OpenAsync(Request("us-0", "us") with { Keyspaces = ["plain"] }, Stop)).Status);
    }

    [Fact]
    public async Task A_stub_that_the_first_rows_do_not_show_ends_the_snapshot_and_the_flag_alone_does_not()
    {
        // A full copy whose mover has one stub left to fill.
        var (filling, full) = (_region.Open("us-0", "us"), _region.Open("us-1", "us"));
        await CopyAsync(Hub, filling, Stop);
        filling.Publish(filling.Progress with { HasStubs = true });
        var header = await CopyAsync(filling, full, Stop);
        Assert.Equal((false, new Revision(1)), (header.Progress.HasStubs, header.Progress.Oldest));

        Overwrite(filling, HubStore.Flags, Keys[^1], StubRow(ValueOf(Keys[^1])));
        using var source = SourceOf(filling, sampleBytes: 1_000);
        var link = new Link(source);
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => ReceiveAsync(full, link, filling.Options.Node, Stop));
        Assert.Contains(Reason, refusal.Message, StringComparison.Ordinal);
        using var partly = full.OpenIncoming();
        Assert.NotEmpty(partly.Files);
        Assert.Empty(source.Children);
    }

    [Fact]
    public async Task An_owner_gets_stubs_for_what_its_source_lacks()
    {
        var owner = _region.Open("eu-b");
        await CopyAsync(await _region.JoinAsync("eu-a", Stop), owner, Stop);
        Assert.Empty(ValuesIn(owner));
        Assert.True(owner.Progress.HasStubs);
    }

    [Theory]
    [InlineData("eu", false, 0)]
    [InlineData("eu", true, 1)]
    [InlineData("us", false, 1)]
    [InlineData(null, false, 1)]
    public async Task A_snapshot_with_stubs_is_resumed_only_in_its_region_and_session(string? restartsIn, bool sourceRestarts, int opened)
    {
        var store = _region.Open("eu-a");
        using var source = SourceOf(Hub);
        await Assert.ThrowsAsync<TimeoutException>(() => ReceiveAsync(store, new Link(source, blocks: 4), HubNode, Stop));
        _region.Close(store);

        store = _region.Open("eu-a", restartsIn);
        using var restarted = SourceOf(Hub);
        var link = new Link(sourceRestarts ? restarted : source);
        using var snapshot = await ReceiveAsync(store, link, HubNode, Stop);
        store.Install(snapshot);
        Assert.Equal(opened, link.Opened);
        Assert.Equal(restartsIn == "eu" ? OwnedBy("eu-a") : Keys, ValuesIn(store));
    }

    [Fact]
    public async Task A_store_that_keeps_every_value_installs_no_snapshot_with_stubs()
    {
        using var source = SourceOf(Hub);
        using var snapshot = await ReceiveAsync(_region.Open("eu-a"), source, HubNode, Stop);
        Assert.Equal(StorageFault.Foreign, Assert.Throws<StorageException>(() => _region.Open("hub-1", region: null).Install(snapshot, joins: true)).Fault);
    }

    [Fact]
    public async Task An_owner_that_crashes_while_it_installs_a_snapshot_of_an_edge_has_its_values()
    {
        var (owner, edge) = (await _region.JoinAsync("eu-a", Stop), await _region.JoinAsync("eu-edge", Stop));
        string[] points = [FailPoint.InstallChecked, FailPoint.InstallSwitched];
        CopiedReplica.Watch(point =>
        {
            if (points.Contains(point))
            {
                FileTree.CopyAtRest(owner.Path, _region.PathOf(point));
            }
        });
        await CopyAsync(edge, owner, Stop);
        CopiedReplica.Watch(null);

        foreach (var (index, point) in points.Index())
        {
            var crashed = _region.Open("eu-a", directory: point);
            Assert.Equal(index + 1, crashed.Progress.FullCopies);
            Assert.Equal(OwnedBy("eu-a"), ValuesIn(crashed));
        }
    }

    /// <summary>Upstreams in the order of preference. One that is left is not tried again, and each is connected only when the test says so.</summary>
    private sealed class Upstreams(params NodeStore[] stores) : IUpstream, IDisposable
    {
        private readonly List<IDisposable> _owned = [];
        private CancellationTokenSource? _lost;
        private int _next;

        public SemaphoreSlim Allowed { get; } = new(1);

        public int Others => stores.Length - 1;

        public async ValueTask<UpstreamConnection> ConnectAsync(CancellationToken cancellation)
        {
            await Allowed.WaitAsync(cancellation);
            var store = stores[_next++];
            var log = new LogSource(store.Options.Node, store, new HubLogClock(store, () => true, TimeProvider.System), new(), TimeProvider.System);
            var snapshots = SourceOf(store);
            _lost = new();
            _owned.AddRange([log, snapshots, _lost]);
            return new(log, snapshots, store.Options.Node, store.Options.Node.Value, _lost.Token);
        }

        public void Leave(UpstreamConnection connection, SourceFault fault, string why) => _lost!.Cancel();

        public void Dispose()
        {
            _owned.ForEach(owned => owned.Dispose());
            _lost?.Dispose();
            Allowed.Dispose();
        }
    }

    private static Replicator Start(NodeStore store, IUpstream upstream)
    {
        var replicator = new Replicator(
            IdentityOf(store), store, upstream, new(store, TimeProvider.System), new() { MinBackoff = TimeSpan.FromMilliseconds(1) }, new(1), TimeProvider.System,
            NullLogger<Replicator>.Instance);
        replicator.Start();
        return replicator;
    }

    private Task LevelAsync(NodeStore store) => Eventually.TrueAsync(() => store.Progress.Position == Hub.Progress.Position, "the node to catch up", Stop);

    [Theory]
    [InlineData("eu", 1)]
    [InlineData("us", 0)]
    [InlineData(null, 0)]
    public async Task Only_an_empty_node_of_a_sharded_region_takes_a_snapshot_in_place_of_a_short_log(string? region, int snapshots)
    {
        var store = _region.Open("eu-edge", region);
        using var upstream = new Upstreams(Hub);
        await using var replicator = Start(store, upstream);
        await LevelAsync(store);
        _region.Hub.ApplyOne(_region.Hub.Commands.Put(HubStore.Flags, Keys[0], ValueOf(Keys[0])));
        await LevelAsync(store);
        Assert.Equal(snapshots, store.Progress.FullCopies);
        Assert.Equal(region == "eu" ? [] : Keys, ValuesIn(store));
    }

    [Fact]
    public async Task A_refused_replica_shows_the_reason_and_fails_over()
    {
        var store = _region.Open("us-0", "us");
        using var upstream = new Upstreams(await _region.JoinAsync("eu-a", Stop), Hub);
        await using var replicator = Start(store, upstream);
        await Eventually.TrueAsync(() => replicator.Status is { State: PullState.Disconnected, Problem: PullProblem.BootstrapFailed }, "the replica to leave", Stop);
        Assert.Contains(Reason, replicator.Status.Trouble, StringComparison.Ordinal);

        upstream.Allowed.Release();
        await LevelAsync(store);
        Assert.Equal(Keys, ValuesIn(store));
    }

    public void Dispose() => _region.Dispose();
}
