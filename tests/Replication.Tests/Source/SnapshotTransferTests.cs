using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a snapshot arrives whole with many blocks in flight, also between builds, and is resumed after a restart of its source.
/// Method: real stores with small blocks, a link that the test controls, and fake time.
/// </summary>
public sealed class SnapshotTransferTests : IDisposable
{
    private static readonly NodeId Hub = NodeId.Parse("hub-0");

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch.AddYears(50));
    private readonly HubStore _hub;
    private readonly ReplicaStore _replica;
    private SnapshotSource _source;
    private long _freeBytes = long.MaxValue;

    public SnapshotTransferTests()
    {
        _hub = new(_directory.Sub("hub"), options: StoreOptions.For(Hub, () => _freeBytes) with { Time = _time });
        _hub.Apply([.. Enumerable.Range(0, 300).Select(i => _hub.Commands.Put(HubStore.Flags, $"k{i}", new('v', 500)))]);
        _replica = new(_directory.Sub("eu"), snapshotFileBytes: 20_000);
        _source = Source();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string[] Checkpoints => Directory.GetDirectories(Directory.CreateDirectory(Path.Combine(_hub.Store.Path, "outgoing")).FullName);

    private SnapshotSource Source(NodeId? name = null)
    {
        var source = new SnapshotSource(name ?? Hub, _hub.Store, _ => new(1), new() { MaxBlockBytes = 8_000, CheckpointFromBytes = 1 }, _time);
        source.Resume();
        return source;
    }

    private static Subscription Only(string keyspace) => Subscription.TryCreate([keyspace], out var only, out _) ? only : throw new ArgumentException(keyspace);

    /// <summary>It has a later state afterwards, in other files.</summary>
    private void RestartHub()
    {
        _source.Dispose();
        _hub.Reopen();
        _hub.ApplyOne(_hub.Commands.DeletePrefix(HubStore.Flags, "k1"));
        _hub.Store.Flush();
        _hub.Store.Database.CompactAll(ColumnFamily.Data, blobShare: 1, Stop);
        _source = Source();
    }

    private SnapshotDownload Download(Func<IncomingSnapshot, TimeSpan>? patience = null) =>
        new(new(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu:1"), _replica.Store, NullLogger.Instance)
        {
            Time = _time, Patience = patience ?? (_ => TimeSpan.Zero),
        };

    private async Task CopyAsync(ISnapshotSource link, Subscription? wanted = null)
    {
        using var snapshot = await Download().ReceiveAsync(link, Hub, isOfUse: null, Stop, wanted);
        _replica.Store.Install(snapshot);
    }

    private ValueTask<OpenSnapshotAnswer> OpenAsync(string child) => _source.OpenAsync(new(NodeId.Parse(child), RegionName.Parse("eu"), default), Stop);

    private async Task<SnapshotStatus> AskAsync(long session) => (await _source.NextAsync(new(session, SnapshotSection.Rows, default, 100), Stop)).Status;

    /// <summary>Returns when no block is being read any more.</summary>
    private async Task BreakOffAsync(int blocks, Subscription? wanted = null)
    {
        var link = new Link(_source) { Limit = blocks };
        await Assert.ThrowsAsync<TimeoutException>(() => CopyAsync(link, wanted));
        await link.IdleAsync();
    }

    private sealed class Link(ISnapshotSource source) : ISnapshotSource
    {
        private readonly List<Task> _calls = [];

        /// <summary>Later requests are lost.</summary>
        public int Limit { get; init; } = int.MaxValue;

        public Func<NextBlockRequest, Task<NextBlockRequest>> OnRequest { get; init; } = Task.FromResult;

        public Func<NextBlockAnswer, NextBlockAnswer> OnAnswer { get; init; } = answer => answer;

        public int Opened { get; private set; }

        public List<NextBlockRequest> Requests { get; } = [];

        public Task IdleAsync() => Task.WhenAll(_calls);

        public ValueTask<OpenSnapshotAnswer> OpenAsync(OpenSnapshotRequest request, CancellationToken cancellation)
        {
            Opened++;
            return source.OpenAsync(request, cancellation);
        }

        public async ValueTask<NextBlockAnswer> NextAsync(NextBlockRequest request, CancellationToken cancellation)
        {
            async Task<NextBlockAnswer> CallAsync() => OnAnswer(await source.NextAsync(await OnRequest(request), cancellation));
            Requests.Add(request);
            var call = Requests.Count <= Limit ? CallAsync() : throw new TimeoutException();
            _calls.Add(call);
            return await call;
        }

        public ValueTask CloseAsync(long session, CancellationToken cancellation) => source.CloseAsync(session, cancellation);
    }

    [Fact]
    public async Task Compressed_blocks_are_asked_for_many_at_a_time_and_may_reach_the_source_in_any_order()
    {
        var (compressed, random) = (0, new Random(1));
        var link = new Link(_source)
        {
            OnRequest = async request =>
            {
                for (var turns = random.Next(200); turns > 0; turns--)
                {
                    await Task.Yield();
                }

                return request;
            },
            OnAnswer = answer =>
            {
                Interlocked.Add(ref compressed, BlockCompression.IsCompressed(answer.Block.Span) ? 1 : 0);
                return answer;
            },
        };
        await CopyAsync(link);
        await link.IdleAsync();
        Assert.Equal(_hub.Hashes(), _replica.Hashes());
        Assert.Equal(BlockFetcher.MaxWindow - 1, link.Requests.Max(request => request.Skip));
        Assert.InRange(compressed, 30, 60);
        Assert.Empty(Checkpoints);
    }

    [Theory]
    [InlineData(100_000)]
    [InlineData(300_000)]
    public async Task On_a_thin_link_the_blocks_are_small_enough_for_heartbeats_to_pass(int bytesPerSecond)
    {
        var link = new Link(_source)
        {
            OnRequest = request =>
            {
                _time.Advance(TimeSpan.FromSeconds(request.MaxBytes / (double)bytesPerSecond));
                return Task.FromResult(request);
            },
        };
        await CopyAsync(link);
        await link.IdleAsync();
        Assert.Equal(_hub.Hashes(), _replica.Hashes());
        Assert.All(link.Requests.Skip(2), request => Assert.InRange(request.MaxBytes, 1, bytesPerSecond * 4 / 5));
    }

    [Fact]
    public async Task Without_compression_plain_blocks_are_sent_one_at_a_time()
    {
        var link = new Link(_source)
        {
            OnRequest = request => Task.FromResult(new NextBlockRequest(request.Session, request.Section, request.After, request.MaxBytes)),
            OnAnswer = answer => answer.Block.Span[0] == 1 ? new(answer.Status, answer.Block) : throw new InvalidOperationException(),
        };
        await CopyAsync(link);
        Assert.Equal(_hub.Hashes(), _replica.Hashes());
        Assert.All(link.Requests, request => Assert.Equal(0, request.Skip));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(BlockFetcher.MaxWindow)]
    public async Task A_request_that_skips_too_many_blocks_is_refused(int skip)
    {
        var request = new NextBlockRequest((await OpenAsync("eu-0")).Session, SnapshotSection.Rows, default, 100) { Skip = skip };
        await Assert.ThrowsAsync<MalformedDataException>(async () => await _source.NextAsync(request, Stop));
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(12, null)]
    [InlineData(30, null)]
    [InlineData(12, "flags")]
    public async Task A_snapshot_is_resumed_after_a_restart_of_its_source(int blocks, string? only)
    {
        var (state, wanted) = (_hub.Hashes(), only is null ? null : Only(only));
        await BreakOffAsync(blocks, wanted);
        RestartHub();
        Assert.Equal([new(NodeId.Parse("eu-0"), state.Position.Revision.Next)], _source.Holds);

        var link = new Link(_source);
        await CopyAsync(link, wanted);
        await link.IdleAsync();
        Assert.Equal((0, blocks == 0), (link.Opened, link.Requests[0] is { Section: SnapshotSection.Rows, After.Length: 0 }));
        Assert.Equal(state, _replica.Hashes());
        Assert.Empty(Checkpoints);
    }

    [Theory]
    [InlineData("eu-a", "eu")]
    [InlineData("eu-edge", "eu")]
    [InlineData("hub-1", null)]
    public async Task A_resumed_snapshot_has_the_stubs_and_kept_rows_that_its_receiver_asked_for(string node, string? region)
    {
        using var cluster = new SnapshotRegion();
        cluster.Hub.RaiseTo(FeatureLevels.KeptRows);
        cluster.Hub.ApplyOne(cluster.Hub.Commands.Put(HubStore.Flags, "small", "off"));
        SnapshotSource Start()
        {
            var source = new SnapshotSource(Hub, cluster.Hub.Store, _ => new(1), new() { MaxBlockBytes = 300, CheckpointFromBytes = 1 }, _time);
            source.Resume();
            return source;
        }

        Task<IncomingSnapshot> ReceiveAsync(NodeStore store, ISnapshotSource link) =>
            new SnapshotDownload(SnapshotRegion.IdentityOf(store), store, NullLogger.Instance) { WithKeptRows = region is null }
                .ReceiveAsync(link, Hub, isOfUse: null, Stop);

        var (whole, resumed) = (cluster.Open(node, region, "whole"), cluster.Open(node, region));
        using (var source = Start())
        {
            using var snapshot = await ReceiveAsync(whole, source);
            whole.Install(snapshot);
            var broken = new Link(source) { Limit = 3 };
            await Assert.ThrowsAsync<TimeoutException>(() => ReceiveAsync(resumed, broken));
            await broken.IdleAsync();
        }

        cluster.Hub.Reopen();
        using var restarted = Start();
        var link = new Link(restarted);
        using var rest = await ReceiveAsync(resumed, link);
        await link.IdleAsync();
        resumed.Install(rest);
        Assert.Equal((0, region is null), (link.Opened, rest.Header!.HasKeptRows));
        Assert.Equal(region is null ? SnapshotRegion.Keys : node == "eu-a" ? SnapshotRegion.OwnedBy(node) : [], SnapshotRegion.ValuesIn(resumed));
        using View expected = whole.AcquireView(), actual = resumed.AcquireView();
        StateHashes HashOf(View view) => StateHash.Compute(view, view, view.Position.Revision, only: null, byStubs: true, Stop);
        Assert.Equal(HashOf(expected), HashOf(actual));
        Assert.Equal(KeptRows.Since(expected), KeptRows.Since(actual));
    }

    [Theory]
    [InlineData("session")]
    [InlineData("db/CURRENT")]
    public async Task A_checkpoint_that_is_incomplete_is_deleted_and_its_child_starts_again(string lost)
    {
        await BreakOffAsync(12);
        File.Delete(Path.Combine(Assert.Single(Checkpoints), lost));
        RestartHub();
        Assert.Empty(Checkpoints);
        await CopyAsync(_source);
        Assert.Equal(_hub.Hashes(), _replica.Hashes());
    }

    [Fact]
    public async Task A_checkpoint_that_is_corrupted_is_not_kept_for_a_child_that_asks_again()
    {
        var session = (await OpenAsync("eu-0")).Session;
        foreach (var file in Directory.GetFiles(Assert.Single(Checkpoints), "*.sst", SearchOption.AllDirectories))
        {
            using var table = new FileStream(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite) { Position = 10 };
            table.Write("damage"u8);
        }

        Assert.Equal((SnapshotStatus.SourceDamaged, SnapshotStatus.SessionLost), (await AskAsync(session), await AskAsync(session)));
        Assert.Empty(Checkpoints);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_checkpoint_from_before_a_restore_is_not_resumed(bool restarts)
    {
        var session = (await OpenAsync("eu-0")).Session;
        _hub.Store.Adopt(_hub.Store.Progress.Position.History.Restored(_time.GetUtcNow(), 1));
        if (restarts)
        {
            RestartHub();
        }

        Assert.Equal(SnapshotStatus.SessionLost, await AskAsync(session));
        Assert.Empty(Checkpoints);
    }

    [Fact]
    public async Task An_idle_checkpoint_is_kept_for_half_an_hour_unless_another_child_needs_its_place()
    {
        var first = await OpenAsync("eu-0");
        _time.Advance(TimeSpan.FromSeconds(1));
        var second = await OpenAsync("eu-1");
        Assert.Equal((true, SnapshotStatus.Unavailable), (first.IsDurable, (await OpenAsync("eu-2")).Status));
        _time.Advance(TimeSpan.FromMinutes(29));
        Assert.Equal(SnapshotStatus.Ok, (await OpenAsync("eu-2")).Status);
        Assert.Equal((SnapshotStatus.SessionLost, SnapshotStatus.Ok), (await AskAsync(first.Session), await AskAsync(second.Session)));
        _time.Advance(TimeSpan.FromMinutes(31));
        await Eventually.TrueAsync(() => Checkpoints.Length == 0, "no checkpoint", Stop);
    }

    [Fact]
    public async Task A_source_that_runs_low_on_disk_deletes_its_checkpoint_and_sends_from_memory()
    {
        await BreakOffAsync(12);
        _freeBytes = _hub.Store.Disk.MinFreeBytes + (100 << 20);
        _time.Advance(TimeSpan.FromSeconds(20));
        await Eventually.TrueAsync(() => Checkpoints.Length == 0, "no checkpoint", Stop);
        Assert.False((await OpenAsync("eu-1")).IsDurable);
        await CopyAsync(_source);
        Assert.Equal(_hub.Hashes(), _replica.Hashes());
    }

    [Fact]
    public async Task A_receiver_at_another_source_waits_for_the_first_one_but_not_for_good()
    {
        await BreakOffAsync(12);
        _source.Dispose();
        var other = NodeId.Parse("hub-1");
        _source = Source(other);
        var (link, download) = (new Link(_source), Download(new SourcePatience(_time) { MinBytes = 1 }.Left));
        using (var relinked = CancellationTokenSource.CreateLinkedTokenSource(Stop))
        {
            var waiting = download.ReceiveAsync(link, other, isOfUse: null, relinked.Token);
            _time.Advance(TimeSpan.FromSeconds(40));
            Assert.Equal((Hub, true, 0), (download.Progress!.Source, download.Progress.IsPaused, link.Opened));
            await relinked.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        }

        // A new link does not start the wait again.
        var receiving = download.ReceiveAsync(link, other, isOfUse: null, Stop);
        _time.Advance(TimeSpan.FromSeconds(6));
        using var snapshot = await receiving;
        Assert.Equal(other, snapshot.Header!.Source);
    }

    [Fact]
    public void The_bytes_of_a_stored_session_are_those_of_the_golden_file()
    {
        var order = new SnapshotOrder(
            NodeId.Parse("eu-0"), RegionName.Parse("eu"), Subscription.All, Only("flags"), AcceptsStubs: true, WithKeptRows: false, new(7));
        Assert.Equal(order, SnapshotOrder.Read(Golden.Check("snapshot-session", order.ToBytes())));
    }

    public void Dispose()
    {
        _source.Dispose();
        _replica.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }
}
