using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an application with several gateways notices the loss of one by the time that one read takes, and nothing else: no read fails, none is
/// sent more than twice, and the preferred gateway is returned to. Method: two regions, a proxy before the gateway of the near one, and readers
/// whose tries are counted.
/// </summary>
[Collection(Faults.Name)]
public sealed class GatewayLossTests(CuttableCluster cuttable)
{
    private const string Keyspace = "near";
    private const int Readers = 64;
    private const int ReadsOfAPhase = 1_000;
    private const int Links = 3;

    /// <summary>Of a reader between two reads: without it all processors read all the time, and the other tests wait.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    /// <summary>What a link needs to find out that its gateway is silent.</summary>
    private static readonly TimeSpan Silence = CuttableCluster.Silence;

    /// <summary>Less than a call over the dead link would take to end by itself, and more than a busy machine needs on top of the silence.</summary>
    private static readonly TimeSpan Unheard = TimeSpan.FromSeconds(8);

    /// <summary>A call that the machine holds up for that long may end by its own limit, of 5 s, and is made again.</summary>
    private static readonly TimeSpan LostCall = TimeSpan.FromSeconds(4);

    /// <summary>Of each read: far more than any may take, so that what it takes is measured.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static TcpProxy Before(LiveCluster cluster, string region) => new(IPEndPoint.Parse(cluster.Gateway(region)).Port);

    private async Task<LiveCluster> FilledAsync()
    {
        var cluster = await cuttable.HealedAsync(Stop);
        await using var hub = cluster.Connect("hub");
        if (await hub.Catalog.FindAsync(Keyspace, cancellation: Stop) is null)
        {
            await hub.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        }

        await hub.Keyspace(Keyspace).CommitAsync([], [.. Enumerable.Range(0, Readers).Select(reader => Mutation.Put($"k{reader}", "v"u8.ToArray()))], cancellation: Stop);
        await cluster.LevelAsync("us", Stop);
        await cluster.LevelAsync("eu", Stop);
        return cluster;
    }

    private static QuicksilverClientOptions Options(bool merges, params string[] gateways)
    {
        var options = new QuicksilverClientOptions { Deadline = Patience, MergeReads = merges, ReturnAfter = TimeSpan.FromSeconds(1) };
        foreach (var gateway in gateways)
        {
            options.Gateways.Add(gateway);
        }

        return options;
    }

    private static QuicksilverClient Connect(params string[] gateways) => new(Options(merges: true, gateways), TimeProvider.System, NullLoggerFactory.Instance);

    private static TimeSpan Since(long start) => TimeProvider.System.GetElapsedTime(start);

    /// <summary>How long this machine needs from nothing to the first answer, over a link that is in order: the longest of some times.</summary>
    private static async Task<TimeSpan> LinkAsync(string gateway)
    {
        var longest = TimeSpan.Zero;
        for (var i = 0; i < Links; i++)
        {
            var start = TimeProvider.System.GetTimestamp();
            await using var client = Connect(gateway);
            await client.Keyspace(Keyspace).GetAsync("k0", cancellation: Stop);
            var took = Since(start);
            longest = took > longest ? took : longest;
        }

        return longest;
    }

    /// <summary>
    /// No read of a phase takes longer than is allowed, and none is sent more than twice. Where heartbeats starve, a link is lost that was in order:
    /// each such loss, beside those that the test has made, may cost one more try and the time of a silence. What the machine held up does not count.
    /// </summary>
    private static void Judge(string what, Phase phase, TimeSpan allowed, int losses, TimeSpan link)
    {
        var said = $"{what}: the longest read took {phase.Longest}, most tries {phase.MostTries}, {phase.Losses} sessions lost, a read held up for {phase.HeldUp}; a link took {link}.";
        Assert.True(phase.Longest < allowed + link + (Math.Max(0, phase.Losses - losses) * Silence), said);
        Assert.True(phase.MostTries <= Math.Max(2, 1 + phase.Losses) + (int)(phase.HeldUp / LostCall), said);
    }

    [Fact(Explicit = true)]
    public Task A_lost_gateway_costs_each_read_at_most_one_more_try() => LoseAsync(merges: true);

    [Fact(Explicit = true)]
    public Task A_lost_gateway_costs_no_more_where_each_read_is_a_call_of_its_own() => LoseAsync(merges: false);

    private async Task LoseAsync(bool merges)
    {
        var cluster = await FilledAsync();
        await using var network = Before(cluster, "us");
        var (near, far, port) = (network.Address, cluster.Gateway("eu"), network.Target);
        var link = await LinkAsync(near);
        await using var reads = new CountedReads(Options(merges, near, far));
        await reads.AtAsync(near);
        await reads.MoreAsync(ReadsOfAPhase);

        // Its connections are reset, and nobody is there any more.
        await reads.EndPhaseAsync();
        network.Target = Ports.Free();
        network.Cut();
        await reads.AtAsync(far);
        await reads.MoreAsync(ReadsOfAPhase);
        var cut = await reads.EndPhaseAsync();
        Judge("cut", cut, Unheard, losses: 1, link);

        // It comes back, and so does the client. That costs no read anything.
        network.Target = port;
        await reads.AtAsync(near);
        await reads.MoreAsync(ReadsOfAPhase);
        var back = await reads.EndPhaseAsync();
        Judge("way back", back, Unheard, losses: 0, link);

        // Nothing comes from it any more, and nobody is told.
        network.BlackHole();
        await reads.AtAsync(far);
        await reads.MoreAsync(ReadsOfAPhase);
        var hole = await reads.EndPhaseAsync();
        Judge("hole", hole, Unheard, losses: 1, link);

        // There were reads on their way, which were made again.
        await reads.EndAsync();
        Assert.True(Math.Max(cut.MostTries, hole.MostTries) >= 2, $"{cut} {hole}");
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{reads.Count} reads; the longest {cut.Longest.TotalSeconds:0.00} s over the cut, {back.Longest.TotalSeconds:0.00} s on the way back, {hole.Longest.TotalSeconds:0.00} s over the hole; a link {link.TotalSeconds:0.00} s");
    }

    [Fact]
    public async Task A_gateway_that_takes_connections_and_says_nothing_is_passed_over()
    {
        var cluster = await FilledAsync();
        await using var network = Before(cluster, "us");
        var link = await LinkAsync(cluster.Gateway("eu"));
        network.BlackHole();

        // Who waited for the silent one would need longer each time.
        var took = TimeSpan.Zero;
        await Eventually.TrueAsync(
            async () =>
            {
                var start = TimeProvider.System.GetTimestamp();
                await using var client = Connect(network.Address, cluster.Gateway("eu"));
                Assert.Equal("v", (await client.Keyspace(Keyspace).GetAsync("k0", cancellation: Stop))!.Text);
                took = Since(start);
                return took < Unheard + link;
            },
            "a first read in time", Stop, found: () => $"{took}; a link took {link}");
    }

    [Fact]
    public async Task A_region_that_has_no_data_yet_is_passed_over_for_one_that_has()
    {
        var cluster = await FilledAsync();
        var settings = cluster["us"].Settings;
        await cluster.StopAsync("us");
        using var empty = new TempDirectory();
        cluster.Change("us", _ => settings with { DataDirectory = empty.Sub("us") });
        cluster.Network("us").BlackHole();
        await cluster.StartAsync("us", Stop);

        // Asked alone, it refuses, and the client tries again until its deadline.
        await using var alone = cluster.Connect("us", TimeSpan.FromSeconds(1));
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await alone.Keyspace(Keyspace).GetAsync("k0", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.Unavailable, e.Code);

        await using var client = Connect(cluster.Gateway("us"), cluster.Gateway("eu"));
        Assert.Equal("v", (await client.Keyspace(Keyspace).GetAsync("k0", cancellation: Stop))!.Text);
        await cluster.StopAsync("us");
        cluster.Change("us", _ => settings);
        await cluster.StartAsync("us", Stop);
    }

    [Fact]
    public async Task A_session_that_goes_over_to_a_region_that_is_behind_sees_its_writes_or_hears_that_it_cannot_yet()
    {
        var cluster = await FilledAsync();
        await using var network = Before(cluster, "us");
        var port = network.Target;
        await using var client = Connect(network.Address, cluster.Gateway("eu"));
        var keyspace = client.Keyspace(Keyspace);
        Assert.Equal("v", (await keyspace.GetAsync("k0", cancellation: Stop))!.Text);

        // What eu hears, it hears late: it waits, or asks the hub.
        cluster.Network("eu").Set(ProxyMode.Open, ProxyMode.Open, TimeSpan.FromMilliseconds(300));
        for (var i = 0; i < 3; i++)
        {
            var put = await keyspace.PutAsync("k0", $"late {i}", cancellation: Stop);
            network.Target = Ports.Free();
            network.Cut();
            var seen = await SeenAsync(keyspace, "k0");
            Assert.Equal(($"late {i}", put.Revision), (seen!.Text, seen.Revision));
            network.Target = port;
        }

        // What it never hears: the session says so, and goes on where the near region is back.
        await using var nearOnly = Connect(network.Address);
        await nearOnly.Keyspace(Keyspace).GetAsync("k0", cancellation: Stop);
        cluster.Network("eu").BlackHole();
        await nearOnly.Keyspace(Keyspace).PutAsync("k1", "unheard of", cancellation: Stop);
        await using var farOnly = Connect(cluster.Gateway("eu"));
        farOnly.Session = nearOnly.Session;
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await farOnly.Keyspace(Keyspace).GetAsync("k1", cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.NotYet, true), (e.Code, e.IsTransient));
        client.Session = nearOnly.Session;
        Assert.Equal("unheard of", (await SeenAsync(keyspace, "k1"))!.Text);
        cluster.Network("eu").Heal();
    }

    /// <summary>What a session reads at last: as long as it hears that it cannot yet, it asks again.</summary>
    private static async Task<Entry?> SeenAsync(IKeyspace keyspace, string key)
    {
        Entry? seen = null;
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    seen = await keyspace.GetAsync(key, cancellation: Stop);
                    return true;
                }
                catch (QuicksilverException late) when (late.Code == QuicksilverErrorCode.NotYet)
                {
                    return false;
                }
            },
            $"{key} as the session must see it", Stop, Patience);
        return seen;
    }

    /// <summary>
    /// Of the reads of a phase: the longest, without the time for which the machine held it up, how often any was sent, and for how long any was held up;
    /// and how many sessions were lost meanwhile.
    /// </summary>
    private sealed record Phase(TimeSpan Longest, int MostTries, int Losses, TimeSpan HeldUp);

    /// <summary>Readers in a loop over one client, each with a key of its own, so that the tries of a read are those of its key.</summary>
    private sealed class CountedReads : IAsyncDisposable
    {
        private readonly CountingLink _link;
        private readonly QuicksilverClient _client;
        private readonly CancellationTokenSource _enough = new();
        private readonly List<Task> _readers;
        private readonly Lock _gate = new();
        private readonly long[] _done = new long[Readers];
        private readonly HoldUps _holdUps = new();
        private TimeSpan _longest;
        private TimeSpan _heldUp;
        private long _count;
        private int _mostTries;

        public CountedReads(QuicksilverClientOptions options)
        {
            // As the client would make it.
            var preferred = GatewayLink.ToReadyNode(Heartbeats(options.ToLinkOptions()), options.ReturnAfter, static () => default, new Random(1), new GatewayDialer(Heartbeats(options.ToLinkOptions()), TimeProvider.System, NullLoggerFactory.Instance), TimeProvider.System, NullLoggerFactory.Instance);
            preferred.Start();
            _link = new(preferred);
            _client = new(_link, options, TimeProvider.System);
            _readers = [.. Enumerable.Range(0, Readers).Select(reader => Task.Run(() => ReadAsync(reader), Stop))];
        }

        /// <summary>Those of the cluster, so that silence is noticed in the time that a test has.</summary>
        private static GatewayLinkOptions Heartbeats(GatewayLinkOptions options) =>
            options with { HeartbeatPeriod = CuttableCluster.HeartbeatPeriod, HeartbeatTimeout = CuttableCluster.HeartbeatTimeout };

        public string? Gateway => _link.Current?.Gateway;

        public long Count => Interlocked.Read(ref _count);

        private async Task ReadAsync(int reader)
        {
            var key = $"k{reader}";
            var keyspace = _client.Keyspace(Keyspace);
            using var pace = new PeriodicTimer(Pause);
            while (!_enough.IsCancellationRequested)
            {
                var (start, before) = (TimeProvider.System.GetTimestamp(), _holdUps.Total);
                var entry = await keyspace.GetAsync(key, cancellation: CancellationToken.None);
                var heldUp = _holdUps.Total - before;
                var took = Since(start) - heldUp;
                Assert.Equal("v", entry!.Text);
                var tries = _link.TakeSent(key);
                lock (_gate)
                {
                    _longest = took > _longest ? took : _longest;
                    _heldUp = heldUp > _heldUp ? heldUp : _heldUp;
                    _mostTries = Math.Max(_mostTries, tries);
                }

                Interlocked.Increment(ref _count);
                Interlocked.Increment(ref _done[reader]);
                await pace.WaitForNextTickAsync(CancellationToken.None);
            }
        }

        /// <summary>All reads since the last call of this, and with them those that are on their way now: every reader ends one that it began after this.</summary>
        public async Task<Phase> EndPhaseAsync()
        {
            long[] before = [.. Enumerable.Range(0, Readers).Select(Done)];
            await TrueAsync(() => Enumerable.Range(0, Readers).All(reader => Done(reader) >= before[reader] + 2), "one more read of every reader");
            lock (_gate)
            {
                var phase = new Phase(_longest, _mostTries, _link.TakeLosses(), _heldUp);
                (_longest, _mostTries, _heldUp) = (default, 0, default);
                return phase;
            }
        }

        private long Done(int reader) => Interlocked.Read(ref _done[reader]);

        public Task MoreAsync(int reads)
        {
            var before = Count;
            return TrueAsync(() => Count >= before + reads, $"{reads} more reads");
        }

        public Task AtAsync(string gateway) => TrueAsync(() => Gateway == gateway, $"reads through {gateway}");

        /// <summary>A reader that failed is not waited for.</summary>
        private async Task TrueAsync(Func<bool> condition, string what)
        {
            await Eventually.TrueAsync(() => condition() || _readers.Exists(reader => reader.IsCompleted), what, Stop, 2 * Patience);
            if (_readers.Find(reader => reader.IsCompleted) is { } ended)
            {
                await ended;
            }
        }

        public async Task EndAsync()
        {
            await _enough.CancelAsync();
            await Task.WhenAll(_readers);
        }

        public async ValueTask DisposeAsync()
        {
            await _enough.CancelAsync();
            await _client.DisposeAsync();
            await Task.WhenAll(_readers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _holdUps.Dispose();
            _enough.Dispose();
        }
    }
}
