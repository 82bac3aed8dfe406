using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: millions of deleted rows hold up nobody. Method: the sizes at which they did, each compared with the same work where nothing was
/// deleted, in the same run. What <see cref="DeletedRowsTests"/> counts for thousands.
/// </summary>
[Collection(Alone.Name)]
public sealed class MillionsTests : IDisposable
{
    private static readonly KeyspaceId Other = new(2);

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static void Say(string line) => TestContext.Current.TestOutputHelper?.WriteLine(line);

    [Fact(Explicit = true)]
    public void After_3_million_puts_and_a_truncation_a_look_and_a_condition_take_what_they_take_elsewhere()
    {
        const int Puts = 3_000_000;
        using var hub = new HubStore(_directory.Sub("hub"));
        hub.ApplyOne(hub.Commands.Create("other"));
        for (var done = 0; done < Puts; done += 4_000)
        {
            var first = done;
            hub.Commands.IssuedAt = hub.Now = hub.Now.Add(TimeSpan.FromSeconds(1));
            hub.Apply([.. Enumerable.Range(first, 4_000).Select(i => hub.Commands.Put(HubStore.Flags, $"k{i % 100_000}", "v"))]);
        }

        hub.Store.CutLog(hub.Store.Progress.Position.Revision.Next, Stop);
        var (quiet, other) = (Looks(hub, HubStore.Flags), Looks(hub, Other));
        Say($"a look: {quiet.TotalMicroseconds:N0} µs where the log was truncated, {other.TotalMicroseconds:N0} µs elsewhere");
        var (here, there) = (Conditions(hub, HubStore.Flags), Conditions(hub, Other));
        Say($"a condition: {here.TotalMicroseconds:N0} µs and {there.TotalMicroseconds:N0} µs");
        Assert.InRange(quiet, TimeSpan.Zero, 5 * other);
        Assert.InRange(here, TimeSpan.Zero, 5 * there);
    }

    /// <summary>The median look for changes, each after a write elsewhere.</summary>
    private static TimeSpan Looks(HubStore hub, KeyspaceId keyspace) => Median(() =>
    {
        var from = hub.Store.Progress.Position.Revision.Next;
        hub.ApplyOne(hub.Commands.Create($"k{from}"));
        using var view = hub.Store.AcquireView();
        var start = TimeProvider.System.GetTimestamp();
        using var changes = view.OpenChanges(keyspace);
        Assert.False(changes.Seek(from));
        return TimeProvider.System.GetElapsedTime(start);
    });

    /// <summary>The median entry with a condition that reads the log.</summary>
    private static TimeSpan Conditions(HubStore hub, KeyspaceId keyspace) => Median(() =>
    {
        var command = hub.Commands.Transaction(keyspace, [Mutation.Delete("none")], [Condition.UnchangedSince("never", hub.Store.Progress.Position.Revision)]);
        var start = TimeProvider.System.GetTimestamp();
        Assert.Equal(CommitKind.Committed, hub.ApplyOne(command).Kind);
        return TimeProvider.System.GetElapsedTime(start);
    });

    private static TimeSpan Median(Func<TimeSpan> measure) => Enumerable.Range(0, 101).Select(_ => measure()).Order().ElementAt(50);

    [Fact(Explicit = true)]
    public async Task A_million_keys_with_one_time_to_live_are_gone_soon_after_their_time_and_puts_go_on()
    {
        const int Keys = 1_000_000;
        const int Batch = 4_000;
        var ttl = TimeSpan.FromSeconds(15);
        using var data = DataDirectory.Take(_directory.Sub("one"));
        using var store = NodeStore.Open(data, new() { Node = NodeId.Parse("hub-0") });
        var self = store.Options.Node;
        var raft = new RaftNodeOptions { Self = self, Members = [new(self, new(IPAddress.Loopback, Ports.Free()))], LogDirectory = data.RaftPath };
        var numbers = 0UL;
        await using var engine = await HubEngine.OpenAsync(store, raft, null, new(), TimeProvider.System, () => Interlocked.Increment(ref numbers), NullLoggerFactory.Instance, Stop);
        await Eventually.TrueAsync(() => !store.Progress.Cluster.IsNone && engine.Sequencer.Leadership.IsLeader, "a formed hub", Stop);
        var load = new Commands(engine.Clock.Now);
        await engine.Sequencer.CommitAsync([load.Create("flags"), load.Create("other")], Stop);

        var ends = new List<(string Last, long At)>();
        var begun = TimeProvider.System.GetTimestamp();
        for (var first = 0; first < Keys; first += Batch)
        {
            load.IssuedAt = engine.Clock.Now;
            var puts = Enumerable.Range(first, Batch).Select(i => load.PutFor(HubStore.Flags, $"k{i * 7919L % Keys:D7}", "some value", ttl)).ToList();
            Assert.All(await engine.Sequencer.CommitAsync(puts, Stop), outcome => Assert.Equal(CommitKind.Committed, outcome.Kind));
            ends.Add(($"k{(first + Batch - 1) * 7919L % Keys:D7}", TimeProvider.System.GetTimestamp()));
        }

        var loaded = TimeProvider.System.GetElapsedTime(begun);
        Say($"put in {loaded.TotalSeconds:N1} s");
        using var over = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var done = 0;
        var latencies = new List<(long At, TimeSpan Took)>[10];
        var writers = Enumerable.Range(0, latencies.Length).Select(writer => Task.Run(async () =>
        {
            var commands = new Commands(default);
            var mine = latencies[writer] = [];
            while (!over.IsCancellationRequested)
            {
                var start = TimeProvider.System.GetTimestamp();
                var put = commands.Transaction(Other, [Mutation.Put($"{writer}/{mine.Count % 1_000}", new byte[] { 1 })], id: new(engine.Clock.Now, 100 + (ulong)writer, (ulong)mine.Count));
                var outcome = await engine.Sequencer.CommitAsync([put], Stop);
                Assert.Equal(CommitKind.Committed, outcome[0].Kind);
                mine.Add((start, TimeProvider.System.GetElapsedTime(start)));
                Interlocked.Increment(ref done);
                await Task.Delay(TimeSpan.FromMilliseconds(10), Stop);
            }
        }, Stop)).ToList();

        var late = TimeSpan.Zero;
        var firstDue = ends[0].At + (long)(ttl.TotalSeconds * TimeProvider.System.TimestampFrequency);
        foreach (var (last, at) in ends)
        {
            await Eventually.TrueAsync(() => !Has(store, last), "an expired key to go", Stop, TimeSpan.FromMinutes(10));
            var after = TimeProvider.System.GetElapsedTime(at) - ttl;
            late = after > late ? after : late;
        }

        var lastGone = TimeProvider.System.GetTimestamp();

        // What a put takes where nothing expires.
        var target = Volatile.Read(ref done) + 2_000;
        await Eventually.TrueAsync(() => Volatile.Read(ref done) >= target, "more puts", Stop);
        await over.CancelAsync();
        await Task.WhenAll(writers);
        var all = latencies.SelectMany(mine => mine).ToList();
        var (meanwhile, afterwards) = (all.Where(put => put.At >= firstDue && put.At < lastGone).ToList(), all.Where(put => put.At >= lastGone).ToList());
        double Median(List<(long At, TimeSpan Took)> puts) => puts.Select(put => put.Took.TotalMilliseconds).Order().ElementAt(puts.Count / 2);
        Say($"deleted in {TimeProvider.System.GetElapsedTime(firstDue, lastGone).TotalSeconds:N1} s, at most {late.TotalSeconds:N1} s late");
        Say($"a put: {Median(meanwhile):N2} ms meanwhile, {Median(afterwards):N2} ms afterwards");

        // 5 s where nothing else runs on the machine. Where something does, it took longer to put them as well, if not always as much.
        var limit = 1.25 * loaded;
        Assert.InRange(late, TimeSpan.MinValue, limit > TimeSpan.FromSeconds(5) ? limit : TimeSpan.FromSeconds(5));
        Assert.InRange(Median(meanwhile), 0, 6 * Median(afterwards));
    }

    private static bool Has(NodeStore store, string key)
    {
        using var view = store.AcquireView();
        using var row = view.Get(HubStore.Flags, System.Text.Encoding.UTF8.GetBytes(key));
        return row.Found;
    }

    public void Dispose() => _directory.Dispose();
}
