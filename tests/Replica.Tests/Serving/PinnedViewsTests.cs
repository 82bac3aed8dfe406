using Microsoft.Extensions.Time.Testing;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a comparison that is not finished holds nothing back for good. Method: pins on a real hub's store with fake time, which nobody asks for again.
/// </summary>
public sealed class PinnedViewsTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private readonly PinnedViews _pins;

    public PinnedViewsTests()
    {
        _hub = new(_directory.Sub("hub"));
        _pins = new(_hub.Store, _time);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private long LogBytes => _hub.Store.TableBytes.First(tables => tables.Family == "Log").Bytes;

    /// <summary>Random values, in several table files.</summary>
    private void Fill()
    {
        var random = new Random(1);
        var value = new byte[2_000];
        for (var i = 0; i < 120; i++)
        {
            random.NextBytes(value);
            _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, $"k{i % 10}", Convert.ToHexString(value)));
            if (i % 20 == 19)
            {
                _hub.Store.Flush();
            }
        }
    }

    [Fact]
    public async Task A_pin_that_nobody_asks_for_again_holds_the_files_of_a_cut_log_for_minutes_only()
    {
        Fill();
        Assert.NotNull(_pins.Pin());
        var before = LogBytes;
        _hub.Store.CutLog(_hub.Store.Progress.Position.Revision, Stop);
        _hub.Store.ReclaimLog();
        Assert.InRange(LogBytes, before / 2, long.MaxValue);

        _time.Advance(TimeSpan.FromMinutes(3));
        await Eventually.TrueAsync(
            () =>
            {
                // A file that is being moved to an older level stays for the next time.
                _hub.Store.ReclaimLog();
                return LogBytes < before / 2;
            },
            "a smaller change log", Stop, found: () => $"{LogBytes} of {before} bytes");
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(60, false)]
    public async Task A_hash_of_three_minutes_ends_with_its_result_as_long_as_it_is_polled(int pollSeconds, bool ends)
    {
        using var slow = new ManualResetEventSlim();
        using var pins = new PinnedViews(_hub.Store, _time) { BeforeHash = () => slow.Wait(Stop) };
        var pin = pins.Pin()!.Value.Pin;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        var order = new PinnedViews.HashOrder(_hub.Store.Progress.Position.Revision, Only: null, ByStubs: false);
        for (var seconds = 0; seconds < 180; seconds += pollSeconds)
        {
            var (hashes, share) = await pins.PollAsync(pin, order, TimeSpan.Zero, Stop);
            Assert.Equal((null, ends || seconds == 0), (hashes, share is not null));
            _time.Advance(TimeSpan.FromSeconds(pollSeconds));
        }

        // Also for a second hash of the pin, whose records are truncated by then.
        _hub.Store.CutLog(order.At.Next, Stop);
        slow.Set();
        Assert.Equal(ends ? _hub.Hashes() : null, (await pins.PollAsync(pin, order, wait: null, Stop)).Hashes);
        Assert.Equal(ends ? _hub.Hashes() : null, (await pins.PollAsync(pin, order with { Only = Subscription.All }, wait: null, Stop)).Hashes);
    }

    [Fact]
    public async Task A_hash_that_cannot_be_made_lets_its_pin_go_unless_it_is_asked_for_again()
    {
        var context = new NodeContext(
            NodeId.Parse("hub-0"), NodeRole.Hub, RegionName.Parse("eu"), "eu:1", [], _hub.Store, new HubLogClock(_hub.Store, () => true, _time));
        var node = new NodeGrain(context, null!, null!, _pins, _time);
        var at = _hub.Store.Progress.Position.Revision;
        var pins = new List<PinAnswer>();
        while (await node.Pin() is { Problem: null } pin)
        {
            pins.Add(pin);
        }

        Assert.NotNull((await node.StateHash(pins[0].Pin, at, ["No pattern"], keepPin: true, Stop)).Problem);
        Assert.NotNull((await node.Pin()).Problem);
        Assert.NotNull((await node.StateHash(pins[0].Pin, at, ["No pattern"], keepPin: false, Stop)).Problem);
        Assert.Null((await node.Pin()).Problem);

        // It does not get so far in time.
        var late = node.StateHash(pins[1].Pin, at.Next, null, keepPin: false, Stop);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.NotNull((await late).Problem);
        Assert.Null((await node.Pin()).Problem);
        Assert.Null((await node.StateHash(pins[2].Pin, at, null, keepPin: false, Stop)).Problem);
    }

    public void Dispose()
    {
        _pins.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }
}
