using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a leader that was stopped and goes on, not knowing that another leads, answers no stale read and doubles no write.
/// Method: SIGSTOP of the leader for five seconds under one writer of a counter and linearizable readers at every hub node.
/// </summary>
[Collection(Alone.Name)]
public sealed class PauseTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_leader_that_was_paused_answers_no_stale_read_and_nothing_is_lost_or_doubled()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop);
        var leader = await cluster.LeaderAsync(Stop);
        var others = cluster.Nodes.Hubs.Where(hub => hub != leader).ToArray();
        await using var writing = cluster.Connect(TimeSpan.FromSeconds(60), others);
        await writing.Catalog.CreateAsync("count", cancellation: Stop);
        await writing.Keyspace("count").PutAsync("n", "0", cancellation: Stop);
        var counter = new Counter();
        using var enough = new CancellationTokenSource();
        var clients = cluster.Nodes.Hubs.Select(hub => cluster.Connect(TimeSpan.FromSeconds(60), hub)).ToList();
        try
        {
            var writer = Task.Run(() => CountAsync(writing, counter, enough.Token), Stop);
            var readers = clients.Select(client => Task.Run(() => ReadAsync(client, counter, enough.Token), Stop)).ToList();
            await Progress(counter, 50, writer, readers);

            cluster.Nodes.Pause(leader);
            var paused = TimeProvider.System.GetTimestamp();

            // The others elect a leader and go on; then the old one wakes up and believes for a moment that nothing has happened.
            await Progress(counter, 50, writer, readers);
            await Eventually.TrueAsync(() => TimeProvider.System.GetElapsedTime(paused) > TimeSpan.FromSeconds(5), "five seconds of pause", Stop);
            cluster.Nodes.Resume(leader);
            await Progress(counter, 100, writer, readers);
            await enough.CancelAsync();
            await writer;
            var reads = await Task.WhenAll(readers);
            Assert.All(reads, count => Assert.True(count > 0));

            await Eventually.TrueAsync(() => IsAnsweringAsync(cluster, leader), $"{leader} after its pause", Stop, TimeSpan.FromSeconds(90));
            await cluster.ReadyAsync(Stop);
            Assert.Equal(new Revision(2 + counter.Acknowledged), await cluster.EqualAsync(Stop));
            TestContext.Current.TestOutputHelper?.WriteLine($"{counter.Acknowledged} increments, {string.Join(", ", reads)} linearizable reads");
        }
        finally
        {
            cluster.Nodes.Resume(leader);
            foreach (var client in clients)
            {
                await client.DisposeAsync();
            }
        }
    }

    /// <summary>The old leader's system takes calls and answers none: who waits for it waits for the end of their time.</summary>
    [Fact(Explicit = true)]
    public async Task Writes_and_linearizable_reads_through_followers_go_on_soon_after_the_leader_hangs()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: []);
        await using var setUp = cluster.Connect(TimeSpan.FromSeconds(60));
        await setUp.Catalog.CreateAsync("pause", cancellation: Stop);
        var leader = await cluster.LeaderAsync(Stop);
        var clients = cluster.Nodes.Hubs.Where(hub => hub != leader).Select(hub => cluster.Connect(TimeSpan.FromSeconds(60), hub)).ToList();
        using var enough = new CancellationTokenSource();
        try
        {
            var done = 0;
            var longest = clients.SelectMany(client => new Func<Task>[]
            {
                async () => await client.Keyspace("pause").PutAsync("k", "v", cancellation: CancellationToken.None),
                async () => await client.Keyspace("pause").GetAsync("k", ReadOptions.Linearizable, CancellationToken.None),
            }).Select(call => Task.Run(
                async () =>
                {
                    var most = TimeSpan.Zero;
                    while (!enough.IsCancellationRequested)
                    {
                        var begun = TimeProvider.System.GetTimestamp();
                        await call();
                        var took = TimeProvider.System.GetElapsedTime(begun);
                        most = took > most ? took : most;
                        Interlocked.Increment(ref done);
                    }

                    return most;
                },
                Stop)).ToList();
            await Load.GrownAsync(() => Volatile.Read(ref done), 1_000, "calls", [.. longest], Stop);
            cluster.Nodes.Pause(leader);
            var paused = TimeProvider.System.GetTimestamp();
            await Eventually.TrueAsync(() => TimeProvider.System.GetElapsedTime(paused) > TimeSpan.FromSeconds(10), "ten seconds of pause", Stop);
            await Load.GrownAsync(() => Volatile.Read(ref done), 1_000, "calls", [.. longest], Stop);
            await enough.CancelAsync();
            var most = await Task.WhenAll(longest);
            TestContext.Current.TestOutputHelper?.WriteLine($"Longest put and get at each follower: {string.Join(", ", most.Select(time => $"{time.TotalSeconds:0.0} s"))}");
            Assert.All(most, time => Assert.True(time < TimeSpan.FromSeconds(6), $"A call took {time}."));
        }
        finally
        {
            cluster.Nodes.Resume(leader);
            foreach (var client in clients)
            {
                await client.DisposeAsync();
            }
        }
    }

    private static async Task<bool> IsAnsweringAsync(ProcessCluster cluster, string node)
    {
        var inspection = await cluster.Inspector.StatusAsync(Stop);
        return inspection.Nodes.Count == cluster.Nodes.Layout.Nodes.Count && inspection.Nodes.Any(status => status.Node.Value == node);
    }

    private static Task Progress(Counter counter, long more, Task writer, List<Task<int>> readers) =>
        Load.GrownAsync(() => counter.Acknowledged, more, "increments", [.. readers, writer], Stop);

    private static async Task CountAsync(QuicksilverClient client, Counter counter, CancellationToken enough)
    {
        while (!enough.IsCancellationRequested)
        {
            await client.Keyspace("count").PutAsync("n", (counter.Acknowledged + 1).ToString(CultureInfo.InvariantCulture), cancellation: CancellationToken.None);
            counter.Acknowledge();
        }
    }

    private static async Task<int> ReadAsync(QuicksilverClient client, Counter counter, CancellationToken enough)
    {
        var reads = 0;
        while (!enough.IsCancellationRequested)
        {
            // What was acknowledged before the read began must be in its answer; what was not begun when it ended cannot be.
            var least = counter.Acknowledged;
            var entry = await client.Keyspace("count").GetAsync("n", ReadOptions.Linearizable, CancellationToken.None);
            var value = long.Parse(entry!.Text, CultureInfo.InvariantCulture);
            Assert.True(value >= least, $"A linearizable read answered {value} after {least} had been acknowledged.");
            Assert.True(value <= counter.Acknowledged + 1, $"A read answered {value}, {counter.Acknowledged + 1} was being written.");
            reads++;
        }

        return reads;
    }

    private sealed class Counter
    {
        private long _acknowledged;

        public long Acknowledged => Interlocked.Read(ref _acknowledged);

        public void Acknowledge() => Interlocked.Increment(ref _acknowledged);
    }
}
