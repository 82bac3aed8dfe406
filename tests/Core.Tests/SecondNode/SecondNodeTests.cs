using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a silent node costs a read 25 ms, and a slow one gets little more load. Method: nodes that answer as the test says, on virtual
/// time. They have no heartbeat, so only the second node can end a wait.
/// </summary>
public sealed class SecondNodeTests : IAsyncDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<string, Node> _nodes = new() { ["a:1"] = new("a", "eu"), ["far:1"] = new("far", "us"), ["b:1"] = new("b", "eu") };
    private readonly Dialer _dialer;
    private readonly GatewayLink _first;
    private readonly SpareLink _spare;
    private readonly LinkPair _links;
    private readonly RequestExecutor _requests;
    private bool _isTransferring;

    public SecondNodeTests()
    {
        string[] gateways = [.. _nodes.Keys];
        _dialer = new(_nodes);
        _first = new(new() { Gateways = gateways }, new(() => gateways, _time), _dialer, _time, NullLoggerFactory.Instance);
        _spare = new(_first, gateways, _dialer, new(_time), _time, NullLogger.Instance) { Health = session => ((Node)session.Node).HealthAsync() };
        _links = new(_first, _spare, () => _isTransferring, _time, NullLogger.Instance);
        _requests = new(_links, new() { Deadline = TimeSpan.FromHours(1) }, _time);
        _first.Start();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Node First => _nodes["a:1"];

    private Node Second => _nodes["b:1"];

    public ValueTask DisposeAsync() => _links.DisposeAsync();

    [Fact]
    public async Task A_late_read_is_answered_by_the_second_node_of_the_region_after_25_ms()
    {
        await OpenSpareAsync();
        First.IsSilent = true;

        var read = GetAsync();
        _time.Advance(HedgedReads.LateAfter - Tick);
        Assert.Equal(0, Second.Gets);
        _time.Advance(Tick);

        Assert.Equal("b", await read.WaitAsync(Eventually.Deadline, Stop));
        Assert.DoesNotContain("far:1", _dialer.Opened);
    }

    [Fact]
    public async Task A_silent_node_is_left_and_a_watch_that_waits_for_it_moves()
    {
        await OpenSpareAsync();
        var left = _first.Current!;
        First.IsSilent = true;

        var watch = _requests.ReadAsync(node => node.WatchAsync(default, null!), null, ReadOptions.Session, _requests.Begin(), Stop).AsTask();
        await PassUntilAsync(() => watch.IsCompleted);

        Assert.NotEqual("a", (await watch).Problem);
        Assert.True(left.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_write_at_a_silent_node_is_repeated_elsewhere_with_the_same_bytes()
    {
        await OpenSpareAsync();
        First.IsSilent = true;
        await using var client = new QuicksilverClient(_links, new() { Deadline = TimeSpan.FromHours(1) }, _time);

        var put = client.Keyspace("flags").PutAsync("k", "v", new() { OperationId = new(new(1), 2, 3) }, Stop).AsTask();
        await Eventually.TrueAsync(() => First.Commits.Count > 0, "the write at the first node", Stop);
        await PassUntilAsync(() => put.IsCompleted);

        Assert.Equal(CommitStatus.Committed, (await put).Status);
        Assert.Equal(First.Commits[0], _nodes.Values.Where(node => node != First).SelectMany(node => node.Commits).First());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_is_kept_that_answers_pings_or_gets_a_large_value(bool isTransferring)
    {
        await OpenSpareAsync();
        var kept = _first.Current!;
        (First.IsSlow, First.IsSilent, _isTransferring) = (true, isTransferring, isTransferring);

        for (var i = 0; i < 20; i++)
        {
            var read = GetAsync();
            _time.Advance(HedgedReads.LateAfter);
            Assert.Equal("b", await read.WaitAsync(Eventually.Deadline, Stop));
        }

        Assert.Same(kept, _links.Current);
    }

    [Fact]
    public async Task Only_a_burst_and_one_of_twenty_reads_are_sent_twice()
    {
        await OpenSpareAsync();
        First.IsSlow = true;
        foreach (var (count, doubled) in new[] { (1_000, HedgedReads.Burst), (200, 200 / HedgedReads.ReadsPerHedge) })
        {
            var expected = Second.Gets + doubled;
            var reads = Enumerable.Range(0, count).Select(_ => GetAsync()).ToList();
            _time.Advance(HedgedReads.LateAfter);
            await Eventually.TrueAsync(() => Second.Gets >= expected, "the second requests", Stop);
            First.Release();
            await Task.WhenAll(reads).WaitAsync(Eventually.Deadline, Stop);
            Assert.Equal(expected, Second.Gets);
        }
    }

    [Theory]
    [InlineData("linearizable")]
    [InlineData("part")]
    [InlineData("refused by the second node")]
    public async Task The_first_node_answers_a_read_that_is(string kind)
    {
        await OpenSpareAsync();
        (First.IsSlow, Second.Status) = (true, kind.StartsWith("refused", StringComparison.Ordinal) ? ReadStatus.KeyspaceNotFound : ReadStatus.Ok);

        var read = GetAsync(kind == "linearizable" ? ReadOptions.Linearizable : new() { IsPart = kind == "part" });
        _time.Advance(TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(() => Second.Status == ReadStatus.Ok || Second.Gets == 1, "the second request", Stop);
        First.Release();

        Assert.Equal("a", await read.WaitAsync(Eventually.Deadline, Stop));
        Assert.Equal(Second.Status == ReadStatus.Ok ? 0 : 1, Second.Gets);
    }

    [Fact]
    public async Task An_overloaded_node_is_asked_again_and_not_the_second_one()
    {
        await OpenSpareAsync();
        First.Status = ReadStatus.Overloaded;
        var (read, before) = (GetAsync(), First.Gets);

        await PassUntilAsync(() => First.Gets > before + 2);
        First.Status = ReadStatus.Ok;
        await PassUntilAsync(() => read.IsCompleted);

        Assert.Equal(("a", 0), (await read, Second.Gets));
    }

    [Fact]
    public async Task A_node_that_is_not_ready_is_no_spare_until_it_is()
    {
        Second.NotReady = "it has no data";
        await ReadOftenAsync();
        await PassUntilAsync(() => _dialer.Opened.Count(gateway => gateway == "b:1") > 1);
        Assert.Null(_spare.Current);

        Second.NotReady = null;
        await PassUntilAsync(() => _spare.Current is not null);
    }

    private async Task<string?> GetAsync(ReadOptions? options = null) => (await _requests.ReadAsync(
        node => node.GetManyAsync(default, null!), null, options ?? ReadOptions.Session, _requests.Begin(), Stop).ConfigureAwait(false)).Problem;

    private async Task ReadOftenAsync()
    {
        for (var i = 0; i < LinkPair.CallsBeforeSpare; i++)
        {
            Assert.Equal("a", await GetAsync());
        }
    }

    private async Task OpenSpareAsync()
    {
        await ReadOftenAsync();

        // Time must stand still while the round trip is measured.
        await Eventually.TrueAsync(() => _spare.Current is not null || (!_dialer.Opened.Contains("b:1") && Pass()), "the spare", Stop);
    }

    private Task PassUntilAsync(Func<bool> condition) => Eventually.TrueAsync(() => condition() || Pass(), "the client", Stop);

    private bool Pass()
    {
        _time.Advance(TimeSpan.FromMilliseconds(100));
        return false;
    }

    /// <summary>Puts its name into the field Problem of its answers.</summary>
    private sealed class Node(string name, string region) : TestNode
    {
        private TaskCompletionSource _released = new();
        private int _gets;

        public GatewayHello Hello { get; } = new("", "", NodeId.Parse(name), RegionName.Parse(region), NodeRole.Replica, []);

        /// <summary>It answers nothing.</summary>
        public bool IsSilent { get; set; }

        /// <summary>It answers gets only when it is released.</summary>
        public bool IsSlow { get; set; }

        public ReadStatus Status { get; set; } = ReadStatus.Ok;

        public string? NotReady { get; set; }

        public List<byte[]> Commits { get; } = [];

        public int Gets => Volatile.Read(ref _gets);

        public void Release() => Interlocked.Exchange(ref _released, new()).SetResult();

        public Task<NodeHealth> HealthAsync() => AnswerAsync(IsSilent, new NodeHealth(default, NotReady)).AsTask();

        public override ValueTask<AnswerContext> PingAsync() => AnswerAsync(IsSilent, default(AnswerContext));

        public override ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation)
        {
            Interlocked.Increment(ref _gets);
            return AnswerAsync(IsSilent || IsSlow, new GetManyAnswer(Status, default, default, name));
        }

        public override ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
            AnswerAsync(IsSilent, new WatchAnswer(Status, default, default, default, default, name));

        public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName keyspace, ReadRequirement requirement, CancellationToken cancellation) =>
            new(new ResolveAnswer(ReadStatus.Ok, default, new(new(7), keyspace, KeyspaceSettings.Default, new(1)), null));

        public override ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation)
        {
            Commits.Add(request.Commands.Span.ToArray());
            return AnswerAsync(IsSilent, new CommitManyAnswer([CommitOutcome.Committed(new(5))], default));
        }

        private async ValueTask<T> AnswerAsync<T>(bool waits, T answer)
        {
            await (waits ? _released.Task : Task.CompletedTask).ConfigureAwait(false);
            return answer;
        }
    }

    private sealed class Dialer(Dictionary<string, Node> nodes) : IGatewayDialer
    {
        public ConcurrentQueue<string> Opened { get; } = new();

        public Task<FoundGateway> FindAsync(IReadOnlyList<string> gateways, CancellationToken stop) => Task.FromResult<FoundGateway>(
            gateways.FirstOrDefault(gateway => !nodes[gateway].IsSilent) is { } found
                ? new(found, new(ProbeResult.Quicksilver, nodes[found].Hello, ""))
                : new(null));

        public IGatewayConnection Create(FoundGateway found)
        {
            Opened.Enqueue(found.Gateway!);
            return new Connection(found.Gateway!, nodes[found.Gateway!]);
        }
    }

    private sealed class Connection(string gateway, Node node) : IGatewayConnection
    {
        private readonly CancellationTokenSource _lost = new();

        public Task<LinkSession> OpenAsync(CancellationToken stop) => Task.FromResult(new LinkSession(node, node.Hello, gateway, _lost.Token));

        public void Drop() => _ = _lost.CancelAsync();

        public async ValueTask DisposeAsync() => await _lost.CancelAsync();
    }
}
