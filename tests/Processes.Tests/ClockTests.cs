using System.Collections.Concurrent;
using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using Quicksilver.Testing.Checkers;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a wall clock that is set ten minutes ahead, or back, on the leader changes the outcome of no write: a retry gets its first
/// answer, a new write is taken, nothing is done twice, and a key with a time to live goes when that time has passed, not before. Method: real hub nodes whose wall clocks are libfaketime's, under writers
/// that ask for everything again; monotonic time goes on as it does.
/// </summary>
[Collection(Alone.Name)]
[Trait(Tier.Name, Tier.Proof)]
public sealed class ClockTests
{
    private const int Remembered = 200;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static readonly TimeSpan ShortLife = TimeSpan.FromSeconds(3);

    private sealed record Done(Key Key, string Value, OperationId Operation, Revision Revision);

    [Fact(Explicit = true)]
    public async Task The_clock_of_the_leader_set_ten_minutes_ahead_and_back_changes_no_outcome()
    {
        Assert.SkipWhen(WallClocks.Missing is not null, $"No clock was set: this needs {WallClocks.Missing}.");
        using var directory = new TempDirectory();
        using var clocks = new WallClocks(directory.Path);
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], under: clocks.Under);
        await using var client = cluster.Connect(TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync("clock", cancellation: Stop);
        var acknowledged = new ConcurrentQueue<AcknowledgedWrite>();
        var done = new ConcurrentQueue<Done>();
        using var enough = new CancellationTokenSource();
        var load = Enumerable.Range(0, 8).Select(writer => Task.Run(() => WriteAsync(client, writer, acknowledged, done, enough.Token), Stop)).ToList();
        await ProgressAsync(acknowledged, Remembered, load);
        var leader = await cluster.LeaderAsync(Stop);
        foreach (var ahead in new[] { TimeSpan.FromMinutes(10), TimeSpan.FromMinutes(-10) })
        {
            var before = done.TakeLast(Remembered).ToList();
            var keyspace = client.Keyspace("clock");
            await keyspace.PutAsync("long", "v", new() { TimeToLive = TimeSpan.FromMinutes(8) }, Stop);
            await keyspace.PutAsync("short", "v", new() { TimeToLive = ShortLife }, Stop);
            var put = TimeProvider.System.GetTimestamp();
            clocks.Set(leader, ahead);
            await Eventually.TrueAsync(
                async () => (await clocks.ReadAsync(cluster.Nodes[leader].Http, Stop) - ahead).Duration() < TimeSpan.FromMinutes(1), $"a clock that is {ahead} ahead", Stop);
            await ProgressAsync(acknowledged, 100, load);
            await AgainAsync(client, before);
            await NewcomersAsync(cluster, acknowledged);
            await Eventually.TrueAsync(
                async () =>
                {
                    var isThere = await keyspace.GetAsync("short", cancellation: Stop) is not null;

                    // Log time may run a twentieth faster than the clock, and time is read after the answer.
                    Assert.True(isThere || TimeProvider.System.GetElapsedTime(put) > 0.9 * ShortLife, "A key went before its time.");
                    return !isThere;
                },
                "a key whose time is over gone", Stop);
            Assert.NotNull(await keyspace.GetAsync("long", cancellation: Stop));
        }

        // The next leader has the right time.
        var last = done.TakeLast(Remembered).ToList();
        await cluster.Nodes.KillAsync(leader, Stop);
        await ProgressAsync(acknowledged, 100, load);
        await AgainAsync(client, last);
        clocks.Set(leader, TimeSpan.Zero);
        cluster.Start(leader);
        await cluster.ReadyAsync(Stop);
        await NewcomersAsync(cluster, acknowledged);
        await enough.CancelAsync();
        await Task.WhenAll(load);
        await cluster.EqualAsync(Stop);
        await cluster.RightLogsAsync(acknowledged, Stop);
        TestContext.Current.TestOutputHelper?.WriteLine($"{acknowledged.Count} writes");
    }

    [Fact(Explicit = true)]
    public async Task A_hub_that_started_a_month_ahead_is_corrected_under_load()
    {
        Assert.SkipWhen(WallClocks.Missing is not null, $"No clock was set: this needs {WallClocks.Missing}.");
        using var directory = new TempDirectory();
        using var clocks = new WallClocks(directory.Path);
        List<string> hubs = ["hub-0", "hub-1", "hub-2"];
        hubs.ForEach(hub => clocks.Set(hub, TimeSpan.FromDays(30)));
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: [], under: clocks.Under);
        await using var client = cluster.Connect(TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync("clock", cancellation: Stop);
        var keyspace = client.Keyspace("clock");
        await keyspace.PutAsync("long", "v", new() { TimeToLive = TimeSpan.FromHours(1) }, Stop);
        var (acknowledged, done) = (new ConcurrentQueue<AcknowledgedWrite>(), new ConcurrentQueue<Done>());
        using var enough = new CancellationTokenSource();
        List<Task> load = [Task.Run(() => WriteAsync(client, 0, acknowledged, done, enough.Token), Stop)];
        hubs.ForEach(hub => clocks.Set(hub, TimeSpan.Zero));
        foreach (var hub in hubs)
        {
            await Eventually.TrueAsync(async () => (await clocks.ReadAsync(cluster.Nodes[hub].Http, Stop)).Days == 0, "its clock", Stop);
        }

        await ProgressAsync(acknowledged, Remembered + 1, load);
        var before = done.TakeLast(Remembered).ToList();
        Assert.Contains("back by 30 d", (await cluster.HubAsync(hubs[0], hubs, Stop, "correct-time")).Said, StringComparison.Ordinal);
        var leader = await cluster.LeaderAsync(Stop);
        await cluster.Nodes.KillAsync(leader, Stop);
        await ProgressAsync(acknowledged, 100, load);
        await AgainAsync(client, before);
        await enough.CancelAsync();
        await Task.WhenAll(load);
        cluster.Start(leader);
        await cluster.ReadyAsync(Stop);
        Assert.Contains("needs no correction", (await cluster.HubAsync(leader, hubs, Stop, "correct-time")).Said, StringComparison.Ordinal);
        var left = (await keyspace.GetAsync("long", cancellation: Stop))!.ExpiresAt!.Value - TimeProvider.System.GetUtcNow();
        Assert.InRange(left.TotalMinutes, 50, 60);
        await cluster.EqualAsync(Stop);
        await cluster.RightLogsAsync(acknowledged, Stop);
    }

    /// <summary>What was acknowledged is asked for again, with its operation id.</summary>
    private static async Task AgainAsync(QuicksilverClient client, List<Done> done)
    {
        Assert.Equal(Remembered, done.Count);
        await Task.WhenAll(done.Select(async write =>
        {
            var again = await client.Keyspace("clock").PutAsync(write.Key, write.Value, new() { OperationId = write.Operation }, Stop);
            Assert.Equal((CommitStatus.Committed, write.Revision), (again.Status, again.Revision));
        }));
    }

    /// <summary>A client that has just come, at every node, learns the time of that node, and writes with it.</summary>
    private static async Task NewcomersAsync(ProcessCluster cluster, ConcurrentQueue<AcknowledgedWrite> acknowledged)
    {
        foreach (var hub in cluster.Nodes.Hubs)
        {
            await using var newcomer = cluster.Connect(TimeSpan.FromSeconds(30), hub);
            var put = await newcomer.Keyspace("clock").PutAsync("newcomer", hub, cancellation: Stop);
            acknowledged.Enqueue(new(put.OperationId, put.Revision));
            var off = DateTimeOffset.FromUnixTimeMilliseconds(put.OperationId.IssuedAt.Value) - TimeProvider.System.GetUtcNow();
            Assert.True(off.Duration() < TimeSpan.FromSeconds(30), $"{hub} tells a log time that is {off} from the real one.");
        }
    }

    private static Task ProgressAsync(ConcurrentQueue<AcknowledgedWrite> acknowledged, int more, List<Task> load) =>
        Load.GrownAsync(() => acknowledged.Count, more, "writes", load, Stop);

    private static async Task WriteAsync(
        QuicksilverClient client, int writer, ConcurrentQueue<AcknowledgedWrite> acknowledged, ConcurrentQueue<Done> done, CancellationToken enough)
    {
        var keyspace = client.Keyspace("clock");
        for (var i = 0; !enough.IsCancellationRequested; i++)
        {
            var key = (Key)$"{writer}/{i:d7}";
            var value = i.ToString(CultureInfo.InvariantCulture);
            var put = await keyspace.PutAsync(key, value, cancellation: CancellationToken.None);
            acknowledged.Enqueue(new(put.OperationId, put.Revision));
            done.Enqueue(new(key, value, put.OperationId, put.Revision));
            var again = await keyspace.PutAsync(key, value, new() { OperationId = put.OperationId }, CancellationToken.None);
            Assert.Equal(put.Revision, again.Revision);
        }
    }
}
