using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a running client reads the ring of its region, whenever it has started. Method: clients that have read and watched a keyspace
/// before qs stages it, changes its rings and ends staging.
/// </summary>
[Collection(nameof(RingReaders))]
public sealed class RingFollowingTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    [Fact]
    public async Task Running_clients_follow_set_a_change_of_rings_and_off()
    {
        await QsAsync("keyspace create follow", "put follow mode good", "put follow other 1");
        using var directory = new TempDirectory();
        await using var grains = Connect(new() { Gateways = { Cluster.Gateway("eu") } });
        await using var grpc = Connect(new() { Gateways = { $"127.0.0.1:{Cluster.HttpPort("eu")}" }, UseHttp = true, UseFrames = false });
        await using var frames = Connect(
            new() { Gateways = { $"127.0.0.1:{Cluster.HttpPort("eu")}" }, UseHttp = true, RequiresFrames = true });
        await using var embedded = await EmbedAsync(directory, "follower");
        IKeyspace[] readers = [.. new IQuicksilverClient[] { grains, grpc, frames, embedded }.Select(client => client.Keyspace("follow"))];
        var mirrors = readers.Select(reader => new Mirror(reader)).ToList();
        await ExpectAsync("good");
        var page = await readers[0].ScanPageAsync(new() { PageSize = 1 }, default, Stop);

        await QsAsync("rollout set follow --ring eu --ring us --quiet 0", "put follow.next mode bad");
        await ExpectAsync("bad");
        Assert.Equal("other", $"{(await readers[0].ScanPageAsync(new(), page.Cursor, Stop)).Rows.Single().Key}");
        Assert.Equal("good", (await grains.Keyspace("follow.stable").GetAsync("mode", cancellation: Stop))?.Text);

        await QsAsync("rollout discard follow", "rollout set follow --ring us --ring eu --quiet 0", "put follow.next mode early");
        await ReachAsync("follow.ring1", "mode", "early");
        await ExpectAsync("good");
        Assert.All(mirrors, mirror => Assert.DoesNotContain("early", mirror.Seen));

        // No watch is read meanwhile, so each misses a deletion in a ring that is then deleted itself.
        await QsAsync("rollout discard follow", "delete follow.next other", "rollout push follow other");
        await QsAsync("rollout off follow", "put follow mode plain");
        await ExpectAsync("plain", rest: "");
        await Task.WhenAll(mirrors.Select(mirror => mirror.DisposeAsync().AsTask()));

        async Task ExpectAsync(string mode, string rest = " other=1")
        {
            await ReachAsync("follow", "mode", mode);
            var now = ReadOptions.AtLeast(Cluster["eu"].Status.Position);
            foreach (var (reader, mirror) in readers.Zip(mirrors))
            {
                Assert.Equal(mode, (await reader.GetAsync("mode", now, Stop))?.Text);
                Assert.Equal(mode, (await reader.GetAsync("mode", ReadOptions.Linearizable, Stop))?.Text);
                Assert.Equal(mode, (await reader.ScanAsync(cancellation: Stop).FirstAsync(Stop)).Entry.Text);
                await mirror.ReachAsync($"mode={mode}{rest}");
            }

            var value = new ArrayBufferWriter<byte>();
            Assert.True(embedded.Keyspace("follow").TryGet("mode"u8, value));
            Assert.Equal(mode, System.Text.Encoding.UTF8.GetString(value.WrittenSpan));
        }
    }

    [Fact]
    public async Task Watch_that_continues_in_another_region_gets_the_difference_and_nothing_more_of_the_old_ring()
    {
        await QsAsync("keyspace create hop", "put hop a 1", "put hop b 1", "put hop same 1");
        await QsAsync("rollout set hop --ring eu --ring us --quiet 0");
        await using var eu = Cluster.Connect("eu");
        await using var us = Cluster.Connect("us");
        await using var mirror = new Mirror(eu.Keyspace("hop"));
        await mirror.ReachAsync("a=1 b=1 same=1");
        var before = mirror.Cursor;
        await eu.Keyspace("hop.next").CommitAsync(
            [], [Mutation.Put("a", "2"u8.ToArray()), Mutation.Delete("b"), Mutation.Put("c", "2"u8.ToArray())], cancellation: Stop);
        await mirror.ReachAsync("a=2 c=2 same=1");
        await Cluster.LevelAsync("us", Stop);
        await ExpectAsync(before);
        await ExpectAsync(mirror.Cursor);

        // The two rings are equal again, but the watcher still has the change.
        await QsAsync("rollout abort hop");
        await ExpectAsync(mirror.Cursor);

        async Task ExpectAsync(WatchCursor from)
        {
            var move = Assert.IsType<WatchEvent.Changed>(await us.Keyspace("hop").WatchAsync(new() { From = from }, Stop).FirstAsync(Stop));
            Assert.Equal(
                ["a=1", "b=1", "-c"],
                move.Changes.Select(one => one is Change.Put put ? $"{put.Key}={put.Entry.Text}" : $"-{((Change.Deleted)one).Key}"));
        }
    }

    [Fact]
    public async Task Waiting_watch_over_http_moves_to_its_ring_and_back()
    {
        await QsAsync("keyspace create served", "put served a good");
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        var url = $"http://127.0.0.1:{Cluster.HttpPort("eu")}/v1/served?watch&initial";
        using var lines = new StreamReader(await http.GetStreamAsync(url, Stop));
        await ReadToAsync("loaded");
        await QsAsync("rollout set served --ring eu --quiet 0");
        Assert.DoesNotContain("changes", await ReadToAsync("moved"), StringComparison.Ordinal);
        await QsAsync("put served.next a bad");
        await ReadToAsync("bad");
        await QsAsync("rollout discard served", "rollout off served", "put served a plain");
        await ReadToAsync("plain");

        async Task<string> ReadToAsync(string word)
        {
            using var limit = new CancellationTokenSource(Eventually.Deadline);
            string? line;
            do
            {
                line = await lines.ReadLineAsync(limit.Token);
                Assert.NotNull(line);
            }
            while (!line.Contains($"\"{word}\"", StringComparison.Ordinal));
            return line;
        }
    }

    [Fact]
    public async Task Load_starts_again_if_its_ring_is_deleted_and_a_new_keyspace_of_the_name_is_not_a_ring()
    {
        await QsAsync("keyspace create half", "put half a/1 1", "put half b/1 1", "rollout set half --ring eu");
        await using var eu = Cluster.Connect("eu");
        await using var mirror = new Mirror(eu.Keyspace("half"), "a/", "b/");
        Assert.IsType<WatchEvent.Loading>(await mirror.NextAsync());
        await QsAsync("rollout off half", "delete half a/1");
        await mirror.ReachAsync("b/1=1");

        await QsAsync("keyspace delete half", "keyspace create half", "rollout set half --ring eu");
        Assert.IsType<WatchEvent.KeyspaceDeleted>(await mirror.NextAsync());
    }

    [Fact]
    public async Task TryGet_of_a_staged_keyspace_allocates_nothing_even_after_a_step()
    {
        await QsAsync("keyspace create fast", "put fast a 1", "rollout set fast --ring eu --quiet 0");
        using var directory = new TempDirectory();
        await using var embedded = await EmbedAsync(directory, "fast");
        var (keyspace, value) = (embedded.Keyspace("fast"), new ArrayBufferWriter<byte>(64));
        await Eventually.TrueAsync(() => Allocated() == 0, "reads after the first ones", Stop);

        await QsAsync("put fast.next a 2");
        await ReachAsync("fast", "a", "2");
        var changed = Cluster["eu"].Status.Position;
        await Eventually.TrueAsync(() => embedded.Status!.Position.Covers(changed), "the change at the replica", Stop);
        Assert.Equal((0, (byte)'2'), (Allocated(), value.WrittenSpan[0]));

        long Allocated()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            for (var i = 0; i < 100; i++)
            {
                value.ResetWrittenCount();
                keyspace.TryGet("a"u8, value);
                keyspace.TryGet("none"u8, value);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact(Explicit = true)]
    public async Task Client_that_fails_over_reads_and_watches_the_ring_of_its_new_region()
    {
        await QsAsync("keyspace create away", "put away a good", "rollout set away --ring eu --ring us --quiet 0", "put away.next a bad");
        await using var client = Connect(new() { Gateways = { Cluster.Gateway("eu"), Cluster.Gateway("us") } });
        await using var mirror = new Mirror(client.Keyspace("away"));
        await mirror.ReachAsync("a=bad");
        await Cluster.StopAsync("eu");
        try
        {
            Assert.Equal("good", (await client.Keyspace("away").GetAsync("a", cancellation: Stop))?.Text);
            await mirror.ReachAsync("a=good");
        }
        finally
        {
            await Cluster.StartAsync("eu", Stop);
        }
    }

    private static QuicksilverClient Connect(QuicksilverClientOptions options)
    {
        options.Deadline = Eventually.Deadline;
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    private async Task<QuicksilverReplica> EmbedAsync(TempDirectory directory, string name)
    {
        var options = new QuicksilverReplicaOptions
        {
            NodeId = name, Region = "eu", DataDirectory = directory.Path, Upstreams = { Cluster.Gateway("us") }, HotRows = 1_000,
            Deadline = Eventually.Deadline,
        };
        var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(Stop);
        var now = Cluster["us"].Status.Position;
        await Eventually.TrueAsync(() => replica.Status!.Position.Covers(now), "a replica that has caught up", Stop);
        return replica;
    }

    private Task QsAsync(params string[] lines) => RingReaders.QsAsync(Cluster, lines);

    private Task ReachAsync(string keyspace, string key, string value) => RingReaders.ReachAsync(Cluster, keyspace, key, value);

    /// <summary>The consumer of a watch, as the manual shows it. It reads events only when the test asks.</summary>
    private sealed class Mirror(IKeyspace keyspace, params Key[] prefixes) : IAsyncDisposable
    {
        private readonly SortedDictionary<Key, Entry> _rows = [];
        private readonly IAsyncEnumerator<WatchEvent> _events =
            keyspace.WatchAsync(new() { WithInitialState = true, Prefixes = prefixes }, Stop).GetAsyncEnumerator(Stop);

        public WatchCursor Cursor { get; private set; }

        public List<string> Seen { get; } = [];

        public async Task<WatchEvent> NextAsync()
        {
            Assert.True(await _events.MoveNextAsync().AsTask().WaitAsync(Eventually.Deadline, Stop), "The watch has ended.");
            var told = _events.Current;
            ((told as WatchEvent.Changed)?.Changes ?? (told as WatchEvent.Loading)?.Changes)?.ApplyTo(_rows);
            Seen.AddRange(_rows.Values.Select(entry => entry.Text));
            Cursor = told.Cursor;
            return told;
        }

        public async Task ReachAsync(string content)
        {
            while (Cursor == default || string.Join(' ', _rows.Select(row => $"{row.Key}={row.Value.Text}")) != content)
            {
                await NextAsync();
            }
        }

        public ValueTask DisposeAsync() => _events.DisposeAsync();
    }
}
