using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a replica ends level with its source and equal to it, whatever the way between them does. Method: hub, source, a way
/// with seeded faults, replicator and store in one process on real databases.
/// </summary>
public sealed class ReplicatorTests : IDisposable
{
    private static readonly PullOptions Fast = new()
    {
        PageBytes = 500, MaxWait = TimeSpan.FromMilliseconds(20), MinBackoff = TimeSpan.FromMilliseconds(1), MaxBackoff = TimeSpan.FromMilliseconds(4),
    };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly LogSource _source;

    public ReplicatorTests()
    {
        _hub = new(_directory.Sub("hub"));
        _source = new(NodeId.Parse("hub-0"), _hub.Store, new HubLogClock(_hub.Store, () => true, TimeProvider.System), new(), TimeProvider.System);
    }

    private static Replicator Start(ReplicaStore replica, IUpstream upstream, int seed = 1, ILogger<Replicator>? logger = null, PullOptions? options = null)
    {
        var clock = new ReplicaLogClock(replica.Store, TimeProvider.System);
        var replicator = new Replicator(
            new(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu:1"), replica.Store, upstream, clock, options ?? Fast, new Random(seed), TimeProvider.System,
            logger ?? NullLogger<Replicator>.Instance);
        replicator.Start();
        return replicator;
    }

    private void Write(int count, int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < count; i++)
        {
            var keyspace = new KeyspaceId((uint)(1 + random.Next(3)));
            switch (random.Next(20))
            {
                case 0:
                    _hub.Apply(_hub.Commands.Create($"n{random.Next(3)}", new() { SkipUnchanged = random.Next(2) == 0 }));
                    break;
                case 1:
                    _hub.Apply(_hub.Commands.Drop($"n{random.Next(3)}"));
                    break;
                case < 6:
                    _hub.Apply(_hub.Commands.Delete(keyspace, $"k{random.Next(20)}"));
                    break;
                default:
                    _hub.Apply(
                        _hub.Commands.Put(keyspace, $"k{random.Next(20)}", new('v', random.Next(300))),
                        _hub.Commands.Put(HubStore.Flags, $"k{random.Next(20)}", $"{i}"));
                    break;
            }
        }
    }

    private Task Level(ReplicaStore replica) => Eventually.TrueAsync(
        () => replica.Store.Progress.Position == _hub.Store.Progress.Position, "the replica to be level", Stop);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_replica_behind_a_faulty_way_ends_equal_and_applies_every_record_once(int seed)
    {
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var way = new FaultyWay(_source, seed);
        using var upstream = new Upstream(way);
        var before = replica.Store.Progress.Position.Revision;
        await using var replicator = Start(replica, upstream, seed);
        for (var round = 0; round < 10; round++)
        {
            Write(60, (seed * 100) + round);
            await Eventually.TrueAsync(
                () =>
                {
                    var now = replica.Store.Progress.Position.Revision;
                    Assert.True(now >= before);
                    before = now;
                    return now.Value >= _hub.Store.Progress.Position.Revision.Value / 2;
                },
                "some progress", Stop);
        }

        await Level(replica);
        Assert.Equal(_hub.Hashes(), replica.Hashes());
        await Eventually.TrueAsync(
            () => replicator.Status.AppliedRecords == _hub.Store.Progress.Position.Revision.Value, "each record applied once", Stop);
        Assert.True(way.Faults.Count(fault => fault.Value > 0) == FaultyWay.Kinds, $"Some faults never happened: {string.Join(", ", way.Faults)}");
        Assert.True(replicator.Status.RefusedPages > 0);
        Assert.NotEqual(PullState.Stopped, replicator.Status.State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_restore_a_replica_installs_a_snapshot_only_if_it_has_other_records_than_the_hub(bool isEqual)
    {
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var restored = new HubStore(_directory.Sub("restored"));
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        restored.ApplyOne(restored.Commands.Put(HubStore.Flags, "k", isEqual ? "v" : "other"));
        using (var before = new Upstream(_source))
        {
            await using var first = Start(replica, before);
            await Level(replica);
        }

        // As a restore leaves a hub.
        restored.Store.CutLog(restored.Store.Progress.Position.Revision.Next, Stop);
        restored.Store.Adopt(restored.Store.Progress.Position.History.Restored(DateTimeOffset.UnixEpoch.AddYears(60), 1));
        restored.Reopen();
        restored.ApplyOne(restored.Commands.Put(HubStore.Flags, "later", "v"));
        var (hub, time) = (NodeId.Parse("hub-0"), TimeProvider.System);
        using var log = new LogSource(hub, restored.Store, new HubLogClock(restored.Store, () => true, time), new(), time);
        using var snapshots = new SnapshotSource(hub, restored.Store, null, new(), time);
        using var upstream = new Upstream(log, snapshots);
        await using var replicator = Start(replica, upstream);
        await Eventually.TrueAsync(() => replica.Store.Progress.Position == restored.Store.Progress.Position, "the restored history", Stop);
        Assert.Equal((restored.Hashes(), isEqual ? 0 : 1), (replica.Hashes(), replica.Store.Progress.FullCopies));
        Assert.False(replica.Store.Fence.IsReplaced);
    }

    [Fact]
    public async Task A_replica_that_was_restarted_in_between_goes_on_where_it_was()
    {
        Write(50, 1);
        using (var replica = new ReplicaStore(_directory.Sub("replica")))
        {
            using var upstream = new Upstream(_source);
            await using var replicator = Start(replica, upstream);
            await Level(replica);
        }

        Write(50, 2);
        using var again = new ReplicaStore(_directory.Sub("replica"));
        var had = again.Store.Progress.Position.Revision.Value;
        using var secondUpstream = new Upstream(_source);
        await using var second = Start(again, secondUpstream);
        await Level(again);
        Assert.Equal(_hub.Hashes(), again.Hashes());
        await Eventually.TrueAsync(
            () => second.Status.AppliedRecords == _hub.Store.Progress.Position.Revision.Value - had, "only the rest applied", Stop);
    }

    [Fact]
    public async Task A_replica_serves_another_replica_with_the_very_same_records()
    {
        Write(100, 3);
        using var middle = new ReplicaStore(_directory.Sub("middle"), "eu-1");
        using var leaf = new ReplicaStore(_directory.Sub("leaf"));
        using var middleSource = new LogSource(
            NodeId.Parse("eu-1"), middle.Store, new ReplicaLogClock(middle.Store, TimeProvider.System), new(), TimeProvider.System);
        using var hub = new Upstream(_source);
        using var near = new Upstream(middleSource);
        await using var first = Start(middle, hub);
        await using var second = Start(leaf, near);
        await Level(leaf);
        Assert.Equal(_hub.Hashes(), leaf.Hashes());
        Assert.Equal(middle.Hashes(), leaf.Hashes());
    }

    [Fact]
    public async Task A_lost_link_is_followed_by_a_new_session_that_resumes()
    {
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var upstream = new Upstream(_source);
        await using var replicator = Start(replica, upstream);
        Write(20, 4);
        await Level(replica);
        upstream.Lose();
        await Eventually.TrueAsync(() => replicator.Status.Sessions >= 2, "a second session", Stop);
        Write(20, 5);
        await Level(replica);
        Assert.Equal(_hub.Hashes(), replica.Hashes());
    }

    [Fact]
    public async Task A_replica_of_another_past_stops_and_keeps_its_state()
    {
        Write(20, 6);
        using var other = new HubStore(_directory.Sub("other"));
        for (var i = 0; i < 5; i++)
        {
            other.ApplyOne(other.Commands.Put(HubStore.Flags, "a", $"other {i}"));
        }

        using var replica = new ReplicaStore(_directory.Sub("replica"));
        new PageApplier(replica.Store).Apply(Pages.Of(other, 1, 7));
        var before = replica.Hashes();
        using var upstream = new Upstream(_source);
        await using var replicator = Start(replica, upstream);
        await Eventually.TrueAsync(() => replicator.Status.State == PullState.Stopped, "the stop", Stop);
        Assert.Equal(StopReason.Diverged, replicator.Status.StopReason);
        Assert.Equal(before, replica.Hashes());
    }

    private SnapshotSource Snapshots(SnapshotSourceOptions? options = null) =>
        new(NodeId.Parse("hub-0"), _hub.Store, null, options ?? new() { MaxBlockBytes = 2_000 }, TimeProvider.System);

    [Fact]
    public async Task A_replica_that_is_behind_a_cut_log_takes_a_copy_and_goes_on_while_its_readers_see_one_state_or_the_other()
    {
        Write(40, 5);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var snapshots = Snapshots();
        using (var upstream = new Upstream(_source, snapshots))
        await using (Start(replica, upstream))
        {
            await Level(replica);
        }

        var stood = replica.Store.Progress.Position;
        Write(200, 6);
        _hub.Store.CutLog(new(_hub.Store.Progress.Position.Revision.Value - 50), Stop);
        using var before = replica.Store.AcquireView();
        using (var upstream = new Upstream(_source, snapshots))
        await using (var replicator = Start(replica, upstream))
        {
            Write(50, 7);
            await Level(replica);
            await Eventually.TrueAsync(() => replicator.Status.Bootstraps == 1, "the copy to be told", Stop);
            Write(50, 8);
            await Level(replica);
        }

        Assert.Equal(stood, before.Position);
        Assert.Equal(_hub.Hashes(), replica.Hashes());
        Assert.Equal(1, replica.Store.Progress.FullCopies);
        Assert.True(replica.Store.Progress.Oldest > stood.Revision);
    }

    /// <summary>A compaction that meets damage before the scrub does leaves a database that takes no writes.</summary>
    [Fact]
    public async Task A_replica_whose_database_is_damaged_when_it_writes_takes_a_copy()
    {
        Write(40, 11);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var snapshots = Snapshots();
        using var upstream = new Upstream(_source, snapshots);
        await using var replicator = Start(replica, upstream);
        await Level(replica);
        replica.Store.Fail(new(StorageFault.Corrupt, "A block is damaged."));
        Write(40, 12);
        await Level(replica);
        Assert.Equal(_hub.Hashes(), replica.Hashes());
        Assert.Equal(1, replica.Store.Progress.FullCopies);
    }

    [Fact]
    public async Task A_replica_whose_copy_takes_no_writes_either_stops()
    {
        Write(40, 11);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var snapshots = Snapshots();
        using var upstream = new Upstream(_source, snapshots);
        await using var replicator = Start(replica, upstream);
        await Level(replica);
        for (var i = 0; i < 2; i++)
        {
            replica.Store.Fail(new(StorageFault.Corrupt, "A block is damaged."));
            _hub.Apply(_hub.Commands.Put(HubStore.Flags, "k", $"{i}"));
            await Eventually.TrueAsync(() => replica.Store.Progress.FullCopies == 1 && (i == 0 || replicator.Status.State == PullState.Stopped), "a copy, and then a stop", Stop, found: () => replicator.Status);
        }

        Assert.Equal(StopReason.StorageFailed, replicator.Status.StopReason);
    }

    [Fact]
    public async Task A_replica_with_nothing_takes_a_copy_where_the_log_is_long()
    {
        Write(60, 9);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var snapshots = Snapshots();
        using var upstream = new Upstream(_source, snapshots);
        await using var replicator = Start(replica, upstream, options: Fast with { MaxRecordsToBegin = 20 });
        await Level(replica);
        await Eventually.TrueAsync(() => replicator.Status.Bootstraps == 1, "the copy to be told", Stop);
        Assert.Equal(0, replicator.Status.AppliedRecords);
        Assert.Equal(_hub.Hashes(), replica.Hashes());
        Assert.False(Directory.Exists(Path.Combine(_directory.Sub("replica"), "snapshot")));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_copy_ends_over_lost_links_and_restarts_of_the_replica_and_goes_on_where_it_was(int seed)
    {
        Write(300, 10 + seed);
        _hub.Store.CutLog(new(100), Stop);
        var random = new Random(seed);
        using var snapshots = Snapshots(new() { MaxBlockBytes = 400 });
        using var rationed = new RationedSnapshots(snapshots);
        for (var life = 0; ; life++)
        {
            Assert.InRange(life, 0, 60);
            using var replica = new ReplicaStore(_directory.Sub("replica"), snapshotFileBytes: 1_000);
            using var upstream = new Upstream(_source, rationed);
            await using var _ = Start(replica, upstream, seed: life + 1);
            await GiveAsync(random.Next(2, 30));
            if (life % 2 == 0)
            {
                upstream.Lose();
                await GiveAsync(2);
            }

            if (replica.Store.Progress.FullCopies > 0)
            {
                await Level(replica);
                Assert.Equal(_hub.Hashes(), replica.Hashes());
                Assert.Equal(1, replica.Store.Progress.FullCopies);
                Assert.True(life > 0);

                // Not from the beginning each time: one pass has about this many blocks.
                Assert.InRange(rationed.Given, 1, 2_000);
                return;
            }

            Task GiveAsync(int blocks)
            {
                var until = rationed.Given + blocks;
                rationed.Allow(blocks);
                return Eventually.TrueAsync(() => rationed.Given >= until || replica.Store.Progress.FullCopies > 0, "some blocks", Stop);
            }
        }
    }

    [Fact]
    public async Task A_copy_that_the_source_will_not_give_is_asked_for_again_and_said()
    {
        Write(60, 9);
        _hub.Store.CutLog(new(30), Stop);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var snapshots = Snapshots(new() { MaxSessions = 0 });
        using var upstream = new Upstream(_source, snapshots);
        await using var replicator = Start(replica, upstream);
        await Eventually.TrueAsync(() => replicator.Status.Problem == PullProblem.BootstrapFailed, "the problem", Stop);
        Assert.Contains("Unavailable", replicator.Status.Trouble, StringComparison.Ordinal);
        Assert.NotEqual(PullState.Stopped, replicator.Status.State);
    }

    /// <summary>Gives as many blocks as a test allows: a copy does not end while the test is held up.</summary>
    private sealed class RationedSnapshots(ISnapshotSource target) : ISnapshotSource, IDisposable
    {
        private readonly SemaphoreSlim _allowed = new(0);
        private int _given;

        public int Given => Volatile.Read(ref _given);

        public void Allow(int blocks) => _allowed.Release(blocks);

        public ValueTask<OpenSnapshotAnswer> OpenAsync(OpenSnapshotRequest request, CancellationToken cancellation) => target.OpenAsync(request, cancellation);

        public async ValueTask<NextBlockAnswer> NextAsync(NextBlockRequest request, CancellationToken cancellation)
        {
            await _allowed.WaitAsync(cancellation);
            Interlocked.Increment(ref _given);
            return await target.NextAsync(request, cancellation);
        }

        public ValueTask CloseAsync(long session, CancellationToken cancellation) => target.CloseAsync(session, cancellation);

        public void Dispose() => _allowed.Dispose();
    }

    [Fact]
    public async Task A_fault_of_the_program_stops_replication_in_sight_and_reads_go_on()
    {
        Write(20, 7);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var upstream = new Upstream(new FaultyProgram(_source));
        var log = new ErrorLog();
        await using var replicator = Start(replica, upstream, logger: log);
        await Eventually.TrueAsync(() => replicator.Status.State == PullState.Stopped, "the stop", Stop);
        Assert.Equal(StopReason.InternalError, replicator.Status.StopReason);
        Assert.NotNull(replicator.Status.Trouble);
        Assert.Single(log.Errors);
        Assert.Equal(0, replica.Rows());
    }

    public void Dispose()
    {
        _source.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }

    /// <summary>An exception in the loop that makes links once ended it, and nobody heard of it: the replica never pulled again.</summary>
    [Fact]
    public async Task Replica_connects_again_after_unexpected_errors_of_its_link()
    {
        Write(20, 8);
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        using var upstream = new Upstream(_source) { Failures = 2 };
        await using var replicator = Start(replica, upstream);
        await Level(replica);
        Assert.Equal(PullState.Pulling, replicator.Status.State);
        upstream.Failures = 1;
        upstream.Lose();
        Write(20, 9);
        await Level(replica);
    }

    [Fact]
    public async Task Replica_without_disk_space_pauses_knows_its_lag_and_follows_when_there_is_space()
    {
        using var replica = new ReplicaStore(_directory.Sub("replica")) { FreeBytes = 0 };
        using var upstream = new Upstream(_source);
        var log = new ErrorLog();
        await using var replicator = Start(replica, upstream, logger: log);
        await Eventually.TrueAsync(() => log.Errors.Count > 0, "the pause", Stop);
        Write(20, 10);
        await Eventually.TrueAsync(() => replicator.Status.SourcePosition == _hub.Store.Progress.Position, "news of the upstream", Stop);
        Assert.Equal(PullState.Paused, replicator.Status.State);
        Assert.Contains("takes no new data", Assert.Single(log.Errors), StringComparison.Ordinal);
        Assert.Equal(0, replica.Rows());

        replica.FreeBytes = null;
        await Level(replica);
        Assert.Single(log.Errors);
    }

    /// <summary>A source whose pages are none: no state of the wire or of a source, so only a fault of the program can be behind it.</summary>
    private sealed class FaultyProgram(ILogSource source) : ILogSource
    {
        public ValueTask<SourceDescription> DescribeAsync(CancellationToken cancellation) => source.DescribeAsync(cancellation);

        public ValueTask<OpenPullAnswer> OpenAsync(OpenPullRequest request, CancellationToken cancellation) => source.OpenAsync(request, cancellation);

        public ValueTask<LogPage> NextAsync(NextPageRequest request, CancellationToken cancellation) => new((LogPage)null!);
    }

    private sealed class ErrorLog : ILogger<Replicator>
    {
        private readonly ConcurrentQueue<string> _errors = [];

        public IReadOnlyCollection<string> Errors => _errors;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (logLevel >= LogLevel.Error)
            {
                _errors.Enqueue(formatter(state, exception));
            }
        }
    }

    internal sealed class Upstream(ILogSource source, ISnapshotSource? snapshots = null) : IUpstream, IDisposable
    {
        private readonly SemaphoreSlim _free = new(1);
        private CancellationTokenSource _lost = new();

        /// <summary>How many of the next connections fail.</summary>
        public int Failures { get; set; }

        public int Others => 0;

        public void Leave(UpstreamConnection connection, SourceFault fault, string why) => Assert.Fail("There is no other source.");

        public void Heard(UpstreamConnection connection, TimeSpan? age, LogPosition position)
        {
        }

        public async ValueTask<UpstreamConnection> ConnectAsync(CancellationToken cancellation)
        {
            await _free.WaitAsync(cancellation);
            if (Failures > 0)
            {
                Failures--;
                _free.Release();
                throw new ArgumentException("Could not find an implementation for interface qs.ILogSource");
            }

            return new(source, snapshots!, NodeId.Parse("hub-0"), "test", _lost.Token);
        }

        public void Lose()
        {
            var lost = _lost;
            _lost = new();
            _free.Release();
            lost.Cancel();
            lost.Dispose();
        }

        public void Dispose()
        {
            _free.Dispose();
            _lost.Dispose();
        }
    }
}
