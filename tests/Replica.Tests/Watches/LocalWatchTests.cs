using Microsoft.Extensions.Time.Testing;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a watch that stays in the router between its answers misses no change, and leaves all but Ok to a request. Method: the engine
/// over a real store; the clock stands still, so a watch that misses its wake-up waits for ever.
/// </summary>
public sealed class LocalWatchTests : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly HubStore _hub;
    private WatchHandler _watches;

    public LocalWatchTests()
    {
        _hub = new(_directory.Sub("hub"));
        _watches = NewHandler(new());
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LogPosition Here => _hub.Store.Progress.Position;

    [Fact]
    public async Task Watches_get_every_change_once_while_others_write()
    {
        string[] keys = ["a", "b", "c"];
        var (start, written) = (Here, new List<(string Key, Revision Revision)>());
        var following = Enumerable.Range(0, 4 * WakeQueue.BatchSize).Select(i => Task.Run(async () =>
        {
            var prefix = i < keys.Length ? keys[i] : "a";
            using var watch = Open(prefix, maxBytes: i % 8 == 1 ? 1 : 1_000);
            var (at, heard) = (start, new List<(string Key, Revision Revision)>());
            while (heard.Count == 0 || heard[^1].Key != $"{prefix}/end")
            {
                var answer = (await NextAsync(watch, at))!;
                heard.AddRange(Changes(answer));
                at = answer.To;
            }

            return (prefix, heard);
        })).ToList();
        var random = new Random(1);
        foreach (var key in Enumerable.Range(0, 150).Select(_ => keys[random.Next(keys.Length)]).Concat(keys.Select(key => $"{key}/end")))
        {
            Put(key);
            written.Add((key, Here.Revision));
        }

        foreach (var (prefix, heard) in await Task.WhenAll(following).WaitAsync(Eventually.Deadline, Stop))
        {
            Assert.Equal(written.Where(change => change.Key.StartsWith(prefix, StringComparison.Ordinal)), heard);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_answers_of_one_request_share_its_wait(bool endsWithChange)
    {
        using var watch = (Replica.LocalWatch)Open("a");
        watch.HasOneWait = true;
        var next = NextAsync(watch, Here);
        _time.Advance(MaxWait / 2);
        Put("a");
        var at = (await next)!.To;
        _time.Advance(MaxWait / 2);
        if (endsWithChange)
        {
            Put("a");
            at = (await NextAsync(watch, at))!.To;
        }

        var last = (await NextAsync(watch, at).WaitAsync(Eventually.Deadline, Stop))!;
        Assert.Equal((Here, 0), (last.To, last.Changes.Length));
    }

    [Fact]
    public async Task Progress_needs_no_read_and_a_change_between_two_answers_is_not_passed()
    {
        using var watch = Open("a");
        var next = NextAsync(watch, Here);
        await PutAndScanAsync("b");
        Assert.False(next.IsCompleted);
        _time.Advance(MaxWait);
        var progress = (await next)!;
        Assert.Equal((Here, 0, 0L, 0L), (progress.To, progress.Changes.Length, _watches.Reads.Count, _watches.Router.Woken));

        await PutAndScanAsync("a");
        var changed = Here.Revision;
        await PutAndScanAsync("b");
        Assert.Equal([("a", changed)], Changes((await NextAsync(watch, progress.To))!));
    }

    [Fact]
    public async Task Watch_keeps_its_progress_when_the_router_wakes_all()
    {
        _watches = NewHandler(new() { MaxRecords = 1 }, pace: TimeSpan.FromMilliseconds(100));
        using var watch = Open("a");
        var next = NextAsync(watch, Here);
        await PutAndScanAsync("b");
        _hub.Store.CutLog(Here.Revision.Next, Stop);

        // The router pauses, and then finds more records than it scans.
        Put("a");
        var changed = Here.Revision;
        Put("b");
        await Eventually.TrueAsync(() => Advance(TimeSpan.FromMilliseconds(20)) && next.IsCompleted, "an answer", Stop);
        Assert.Equal([("a", changed)], Changes((await next)!));
    }

    [Fact]
    public async Task Lost_right_stop_and_cancellation_end_the_wait()
    {
        _hub.JudgePrincipals();
        _hub.ApplyOne(_hub.Allow("web", "read flags\n"));
        using var cancel = new CancellationTokenSource();
        using ILocalWatch revoked = Open("a", "web"), stopped = Open("a"), cancelled = Open("a", cancel: cancel);
        Task<WatchAnswer?>[] next = [NextAsync(revoked, Here), NextAsync(cancelled, Here), NextAsync(stopped, Here)];
        Assert.DoesNotContain(next, task => task.IsCompleted);

        _hub.ApplyOne(_hub.Allow("web", "read flags/b\n"));
        Assert.Null(await next[0]);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next[1]);
        await _stopping.CancelAsync();
        Assert.Null(await next[2]);
    }

    [Fact]
    public async Task Waiting_watch_counts_against_the_limit_and_a_disposed_one_leaves_the_router()
    {
        var waiters = _hub.Store.Watches;
        using (ILocalWatch first = Open("a"), second = Open("a"))
        {
            Assert.False(first.TryAnswer(Here, out _));
            while (waiters.TryEnter())
            {
                // Takes all other places.
            }

            Assert.Null(await NextAsync(second, Here));
        }

        Assert.Equal((true, false), (waiters.TryEnter(), waiters.TryEnter()));
        Put("a");
        await Eventually.TrueAsync(() => _watches.Router.Scanned == Revision.None, "a router without watches", Stop);
    }

    public void Dispose()
    {
        _stopping.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }

    private static async Task<WatchAnswer?> NextAsync(ILocalWatch watch, LogPosition after)
    {
        WatchAnswer? answer;
        while (!watch.TryAnswer(after, out answer))
        {
            await watch.WaitAsync().AsTask().WaitAsync(Eventually.Deadline, Stop);
        }

        return answer;
    }

    private static List<(string Key, Revision Revision)> Changes(WatchAnswer answer)
    {
        var changes = new List<(string, Revision)>();
        for (var reader = new ByteReader(answer.Changes.Span); reader.Remaining > 0;)
        {
            var revision = new Revision(reader.ReadVarint());
            Assert.Equal(1, reader.ReadCount(Limits.MaxMutations, "changes"));
            changes.Add((System.Text.Encoding.UTF8.GetString(ReadBlocks.ReadKey(ref reader)), revision));
            _ = ReadBlocks.ReadChange(ref reader, out _);
        }

        return changes;
    }

    private WatchHandler NewHandler(WatchHandlerOptions options, TimeSpan pace = default)
    {
        var clock = new HubLogClock(_hub.Store, () => true, _time);
        var node = new NodeContext(NodeId.Parse("n-0"), NodeRole.Hub, RegionName.Parse("eu"), "eu:1", [], _hub.Store, clock);

        // These watches never ask the hub.
        return new(node, new(node, null!, new(), _time), options with { Stopping = _stopping.Token, Pace = pace }, _time);
    }

    private LocalWatch Open(string prefix, string? principal = null, int maxBytes = 1_000, CancellationTokenSource? cancel = null)
    {
        var requirement = new ReadRequirement(ReadConsistency.Session, default, default, false) { OnBehalf = principal };
        var request = new WatchRequest(requirement, new(System.Text.Encoding.UTF8.GetBytes(prefix)), null, maxBytes, MaxWait);
        return _watches.Open(HubStore.Flags, request, CancellationToken.None, cancel?.Token ?? Stop);
    }

    private void Put(string key) => Assert.True(_hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, key, "v")).IsSuccess);

    private Task PutAndScanAsync(string key)
    {
        Put(key);
        return Eventually.TrueAsync(() => _watches.Router.Scanned == Here.Revision, "a scan of the write", Stop);
    }

    private bool Advance(TimeSpan span)
    {
        _time.Advance(span);
        return true;
    }
}
