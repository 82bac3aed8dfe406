using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: the parts of a value go a while after nothing refers to it, and never those of one that a key has. Method: single looks at a real store, fake
/// time, and changes between a look and the commit that follows it.
/// </summary>
public sealed class ValueSweeperTests : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private readonly DirectSequencer _sequencer;
    private readonly ValueSweeper _sweeper;

    // Not the numbers of what the tests themselves commit.
    private ulong _number = 1_000_000;

    public ValueSweeperTests()
    {
        _hub = new(_directory.Path);
        _hub.RaiseTo(EntryApplier.LargeValuesFeatureLevel);
        _sequencer = new(_hub);
        _sweeper = new(_hub.Store, _sequencer, new DirectSequencer.Clock(_hub), () => ++_number, _time, NullLogger<ValueSweeper>.Instance);
    }

    private CommitKind Apply(params Mutation[] mutations) => _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, mutations)).Kind;

    private async Task<long> SweepAfterAsync(TimeSpan time)
    {
        var before = _sweeper.Swept;
        _time.Advance(time);
        await _sweeper.SweepOnceAsync(TestContext.Current.CancellationToken);
        return _sweeper.Swept - before;
    }

    private int Rows(ValueReference value)
    {
        using var view = _hub.Store.AcquireView();
        var count = view.Get(HubStore.Flags, ValueKeys.HeadOf(value.Id).Span).Found ? 1 : 0;
        using var parts = view.OpenRows(HubStore.Flags, ValueKeys.PartsOf(value.Id).Span, default, default);
        for (var more = parts.Seek([]); more; more = parts.Next())
        {
            count++;
        }

        return count;
    }

    [Fact]
    public async Task A_value_that_was_replaced_goes_after_the_grace_period_and_the_one_in_its_place_stays()
    {
        var (old, next) = (LargeValues.New(Limits.MinPartBytes), LargeValues.New());
        _hub.Put(old, "a");
        Assert.Equal(0, await SweepAfterAsync(2 * ValueSweeper.Grace));
        _hub.Put(next, "a");
        Assert.Equal(0, await SweepAfterAsync(2 * ValueSweeper.Grace));
        Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace - TimeSpan.FromSeconds(1)));
        Assert.Equal(1 + old.PartCount, Rows(old));
        Assert.Equal(1, await SweepAfterAsync(TimeSpan.FromSeconds(1)));
        Assert.Equal((0, 1 + next.PartCount), (Rows(old), Rows(next)));
        Assert.Equal(0, await SweepAfterAsync(2 * ValueSweeper.Grace));
    }

    [Fact]
    public async Task An_upload_that_goes_on_is_left_alone_and_one_that_does_not_is_refused_when_it_comes_back()
    {
        var value = LargeValues.New(Limits.MinPartBytes);
        var steps = value.Upload("a");
        foreach (var step in steps[..^1])
        {
            Assert.Equal(CommitKind.Committed, Apply(step));
            Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace));
        }

        Assert.Equal(1, await SweepAfterAsync(ValueSweeper.Grace));
        Assert.Equal(0, Rows(value));
        Assert.Equal(CommitKind.UploadAgain, Apply(steps[^1]));
        Assert.Equal(CommitKind.UploadAgain, Apply(Mutation.PutReference("a", value)));
    }

    [Fact]
    public async Task A_value_that_its_key_gets_again_between_the_look_and_the_deletion_stays()
    {
        var value = LargeValues.New();
        _hub.Put(value, "a");
        Apply(Mutation.Delete("a"));
        await SweepAfterAsync(TimeSpan.Zero);
        _sequencer.Before = () => Assert.Equal(CommitKind.Committed, Apply(Mutation.PutReference("a", value)));
        Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace));
        _sequencer.Before = null;
        Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace));
        Assert.Equal(1 + value.PartCount, Rows(value));
    }

    [Fact]
    public async Task A_part_that_comes_between_the_look_and_the_deletion_keeps_its_head()
    {
        var value = LargeValues.New(Limits.MinPartBytes);
        var steps = value.Upload("a");
        Apply(steps[0]);
        await SweepAfterAsync(TimeSpan.Zero);
        _sequencer.Before = () => Assert.Equal(CommitKind.Committed, Apply(steps[1]));
        Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace));
        _sequencer.Before = null;
        Assert.Equal(3, Rows(value));
        Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace));
        Assert.Equal(1, await SweepAfterAsync(ValueSweeper.Grace));
        Assert.Equal(0, Rows(value));
    }

    [Fact]
    public async Task Whoever_begins_to_lead_knows_what_it_saw_before()
    {
        _hub.Put(LargeValues.New(), "a");
        Apply(Mutation.Delete("a"));
        var leads = _sequencer.Leadership;
        _sequencer.Leadership = leads with { IsLeader = false };
        Assert.Equal(0, await SweepAfterAsync(TimeSpan.Zero));
        Assert.Equal(0, await SweepAfterAsync(ValueSweeper.Grace));
        _sequencer.Leadership = leads;
        Assert.Equal(1, await SweepAfterAsync(TimeSpan.Zero));
    }

    /// <summary>An upload that is given up after its first part.</summary>
    private ValueReference Begin(string key)
    {
        var value = LargeValues.New(Limits.MinPartBytes);
        Assert.Equal(CommitKind.Committed, Apply(value.Upload(key)[0]));
        return value;
    }

    [Fact]
    public async Task Values_of_a_key_that_changes_all_the_time_go()
    {
        // More than one commit has.
        for (var i = 0; i < 9; i++)
        {
            Begin("a");
        }

        await SweepAfterAsync(TimeSpan.Zero);
        _sequencer.After = () => Assert.Equal(CommitKind.Committed, Apply(Mutation.Put("a", new byte[1])));
        Assert.Equal(9, await SweepAfterAsync(ValueSweeper.Grace));
    }

    [Fact]
    public async Task A_key_that_cannot_be_read_keeps_its_values_and_holds_nothing_up()
    {
        var (kept, unused) = (Begin("damaged"), Begin("a"));
        Apply(Mutation.Put("damaged", new byte[1]));
        await SweepAfterAsync(TimeSpan.Zero);
        var repair = _hub.Damage("damaged");
        Assert.Equal(1, await SweepAfterAsync(ValueSweeper.Grace));
        Assert.Equal((2, 0), (Rows(kept), Rows(unused)));
        repair();
        Assert.Equal(0, await SweepAfterAsync(TimeSpan.Zero));
        Assert.Equal(1, await SweepAfterAsync(ValueSweeper.Grace));
    }

    [Fact]
    public async Task A_look_that_is_stopped_ends_at_the_next_value()
    {
        for (var i = 0; i < 10; i++)
        {
            Begin($"k{i}");
        }

        using var stop = new CancellationTokenSource();
        var time = new WatchedTime(stop.Cancel);
        await using var sweeper = new ValueSweeper(_hub.Store, _sequencer, new DirectSequencer.Clock(_hub), () => ++_number, time, NullLogger<ValueSweeper>.Instance);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => sweeper.SweepOnceAsync(stop.Token));
        Assert.InRange(time.Reads, 1, 3);
    }

    /// <summary>Time that tells when somebody asks for it, as a look does for each value.</summary>
    private sealed class WatchedTime(Action onRead) : FakeTimeProvider
    {
        public int Reads { get; private set; }

        public override long GetTimestamp()
        {
            Reads++;
            onRead();
            return base.GetTimestamp();
        }
    }

    [Fact]
    public async Task A_look_does_not_fill_the_memory_with_the_keys_that_it_reads()
    {
        const int Bytes = 900_000;
        Begin("a");
        Apply(Mutation.Put("a", new byte[Bytes]));
        _hub.Store.Flush();
        var before = CacheBytes();
        await SweepAfterAsync(TimeSpan.Zero);
        Assert.InRange(CacheBytes() - before, 0, Bytes / 10);

        long CacheBytes() => _hub.Store.MemoryBytes.Single(memory => memory.Kind == "cache").Bytes;
    }

    [Fact]
    public async Task A_keyspace_without_large_values_is_read_again_only_when_it_has_changed()
    {
        _hub.ApplyOne(_hub.Commands.Create("behind"));
        _hub.ApplyOne(_hub.Commands.Put(new(2), "k", "v"));
        Apply(Mutation.Put("k", new byte[1]));
        _hub.Store.Flush();
        Assert.InRange(BlockReads.During(Look), 1, long.MaxValue);
        Assert.Equal(0, BlockReads.During(Look));
        Begin("a");
        await SweepAfterAsync(TimeSpan.Zero);
        Assert.Equal(1, await SweepAfterAsync(ValueSweeper.Grace));

        void Look() => Assert.True(_sweeper.SweepOnceAsync(TestContext.Current.CancellationToken).IsCompletedSuccessfully);
    }

    public async ValueTask DisposeAsync()
    {
        await _sweeper.DisposeAsync();
        _hub.Dispose();
        _directory.Dispose();
    }
}
