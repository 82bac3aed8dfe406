using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Api;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>
/// Goal: a node judges each frame as it does a gRPC call, and no client can take its memory or delay others. Method: the test
/// sends frames to a real node by hand; limits of time are reached on a fake clock.
/// </summary>
public sealed class FrameSessionTests(FrameNode node) : IClassFixture<FrameNode>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static (FrameKind, int, StatusCode) Shown(FrameHead head) => (head.Kind, (int)head.Id, (StatusCode)head.Status);

    private static byte[] Cancel(ulong id) => RawFrames.BytesOf(new() { Kind = FrameKind.Cancel, Id = id });

    [Theory]
    [InlineData("the limits are")]
    [InlineData("not a message of frames.proto")]
    [InlineData("kind 99 is not expected")]
    [InlineData("the same id")]
    [InlineData("calls whose answers are not read")]
    public async Task A_frame_that_breaks_the_protocol_ends_the_connection_with_the_reason(string why)
    {
        using var client = await (why is "the same id" or "calls whose answers are not read"
            ? node.ConnectAsync()
            : RawFrames.UpgradeAsync(node.Endpoint));
        await client.SendAsync(why switch
        {
            // Only the prefix: the node does not wait for 4 GiB.
            "the limits are" => [[0, 0, 255, 255, 255, 255]],
            "not a message of frames.proto" => [[2, 0, 0, 0, 0, 0, 255, 255]],
            "kind 99 is not expected" => [RawFrames.BytesOf(new() { Kind = (FrameKind)99 })],
            "the same id" => [RawFrames.Call(1, "Watch", node.Watch()), RawFrames.Call(1, "Ping")],
            _ => Enumerable.Range(0, FrameFormat.MaxCalls + 1).Select(id => RawFrames.Call((ulong)id, "Watch", node.Watch())),
        });
        var close = await client.ReceiveAsync();
        Assert.Equal(FrameKind.Close, close.Kind);
        Assert.Contains(why, close.Detail, StringComparison.Ordinal);
        while (await client.ReceiveOrEndAsync() is { } cancelled)
        {
            Assert.Equal(StatusCode.Cancelled, (StatusCode)cancelled.Head.Status);
        }
    }

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("localhost", false)]
    public async Task A_client_learns_whether_other_nodes_may_answer_at_its_address(string host, bool isDirect)
    {
        await using var client = new Client.QuicksilverClient($"http://{host}:{node.Endpoint.Port}");
        Assert.Equal(isDirect, (await client.WaitForConnectionAsync(Eventually.Deadline, Stop)).IsDirect);
    }

    [Fact]
    public async Task A_request_that_is_no_upgrade_is_told_what_the_path_needs()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var response = await http.GetAsync(new Uri(node.Endpoint, FrameFormat.Path), Stop);
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Contains(FrameFormat.Protocol, await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_waiting_unknown_or_invalid_call_affects_no_other()
    {
        using var client = await node.ConnectAsync();
        await client.SendAsync(
            RawFrames.Call(1, "Watch", node.Watch()), RawFrames.Call(2, "FromTheFuture"),
            RawFrames.BytesOf(
                new() { Kind = FrameKind.Call, Id = 3, Method = "GetMany" }, [255]), RawFrames.Call(4, "GetMany", node.Get("absent")));
        Assert.Equal((FrameKind.Error, 2, StatusCode.Unimplemented), Shown(await client.ReceiveAsync()));
        Assert.Equal((FrameKind.Error, 3, StatusCode.InvalidArgument), Shown(await client.ReceiveAsync()));
        Assert.Equal((FrameKind.Answer, 4, StatusCode.OK), Shown(await client.ReceiveAsync()));
        await client.SendAsync(Cancel(77), Cancel(1));
        Assert.Equal((FrameKind.Error, 1, StatusCode.Cancelled), Shown(await client.ReceiveAsync()));
    }

    [Fact]
    public async Task Expiry_removal_and_limits_hold_for_each_call_of_a_connection()
    {
        using var client = await node.ConnectAsync();
        var id = 0UL;
        async Task<FrameHead> GetAsync(string token = "")
        {
            await client.SendAsync(RawFrames.Call(++id, "GetMany", node.Get("absent"), token));
            return await client.ReceiveAsync();
        }

        var now = TimeProvider.System.GetUtcNow();
        using var first = await node.GrantAsync("shop", maxCalls: 1);
        Assert.Contains("expired", (await GetAsync(first.CreateToken(now.AddHours(-1)))).Detail, StringComparison.Ordinal);
        Assert.Contains("expired", (await GetAsync()).Detail, StringComparison.Ordinal);
        Assert.Equal(FrameKind.Answer, (await GetAsync(first.CreateToken(now))).Kind);

        // Of two calls that wait, one is beyond the limit. The other gives its place back with its answer.
        await client.SendAsync(RawFrames.Call(101, "Watch", node.Watch()), RawFrames.Call(102, "Watch", node.Watch()));
        var refused = await client.ReceiveAsync();
        Assert.Equal(
            (StatusCode.ResourceExhausted, "Overloaded"), ((StatusCode)refused.Status, refused.ToMetadata().GetValue("quicksilver-error")));
        await client.SendAsync(Cancel(101), Cancel(102));
        Assert.Equal(StatusCode.Cancelled, (StatusCode)(await client.ReceiveAsync()).Status);
        Assert.Equal(FrameKind.Answer, (await GetAsync()).Kind);

        using var second = await node.GrantAsync("shop");
        Assert.Equal(StatusCode.Unauthenticated, (StatusCode)(await GetAsync()).Status);
        Assert.Equal(FrameKind.Answer, (await GetAsync(second.CreateToken(now))).Kind);
    }

    /// <summary>A soak test, because it depends on the real clock: the node would wait 3 s for a change.</summary>
    [Theory(Explicit = true)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cancelled_watch_gives_its_place_back_at_once(bool usesFrames)
    {
        using var directory = new TempDirectory();
        using var credentials = await node.GrantAsync($"watcher-{(usesFrames ? "frames" : "unary")}", maxCalls: 1);
        await File.WriteAllTextAsync(directory.Sub("key"), credentials.ToString(), Stop);
        await using var client = new Client.QuicksilverClient(
            new()
            {
                Gateways = { node.Endpoint.Authority }, Credentials = directory.Sub("key"), UseFrames = usesFrames,
                RequiresFrames = usesFrames,
            },
            TimeProvider.System, NullLoggerFactory.Instance);
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        await using var watch =
            client.Keyspace("frames").WatchAsync(cancellation: cancellation.Token).GetAsyncEnumerator(cancellation.Token);
        Assert.True(await watch.MoveNextAsync());
        cancellation.CancelAfter(TimeSpan.FromMilliseconds(300));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await watch.MoveNextAsync());
        Assert.Null(await client.Keyspace("frames").GetAsync("absent", new() { Deadline = TimeSpan.FromSeconds(1) }, Stop));
    }

    [Fact]
    public async Task A_large_response_is_left_to_gRPC_so_that_it_delays_no_other()
    {
        using var client = await RawFrames.UpgradeAsync(node.Endpoint);
        await client.SendAsync(RawFrames.Call(1, "GetMany", node.Get("large")));
        var (head, body) = Assert.NotNull(await client.ReceiveOrEndAsync());
        Assert.Equal((FrameKind.TooLarge, true, 0), (head.Kind, head.MayRepeat, body.Length));
        Assert.True(node.ServicesWith(TimeProvider.System).Methods.Find("Commit")!.HasSideEffects);
    }

    [Fact]
    public async Task A_client_that_does_not_read_gets_bounded_memory()
    {
        const int Calls = 1_000;
        using var client = await RawFrames.UpgradeAsync(node.Endpoint);
        await client.SendAsync(Enumerable.Range(1, Calls).Select(id => RawFrames.Call((ulong)id, "GetMany", node.Get("medium"))));

        // The calls start in their order, so by the time of this one the other answers wait.
        await client.SendAsync(RawFrames.Call(0, "Commit", Put("sent")));
        await Eventually.TrueAsync(
            async () => await node.Admin.Keyspace("frames").GetAsync("sent", cancellation: Stop) is not null, "the put", Stop);

        var kinds = new List<FrameKind>();
        while (kinds.Count <= Calls)
        {
            kinds.Add((await client.ReceiveAsync()).Kind);
        }

        // Beside the node's limit, the buffers of the two sockets hold some.
        Assert.Equal([FrameKind.Answer, FrameKind.TooLarge], kinds.Distinct());
        Assert.InRange(kinds.Count(kind => kind == FrameKind.Answer), FrameSession.MaxUnsentBytes / FrameFormat.MaxBodyBytes, Calls / 2);
    }

    private CommitRequest Put(string key)
    {
        var command = new ByteWriter();
        var now = new LogTime(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds());
        CommandWriter.WriteTransaction(
            command, new(node.Keyspace), new Core.OperationIds().Next(now), [], [Mutation.Put(key, "v"u8.ToArray())]);
        return new() { IsTransactions = true, Keyspace = node.Keyspace, Commands = CommandBatch.Pack([command.WrittenMemory]).ToBytes() };
    }

    [Theory]
    [InlineData("stalled")]
    [InlineData("no complete frame came")]
    [InlineData("The token is refused")]
    [InlineData("the node is stopping")]
    public async Task A_connection_without_use_is_closed(string why)
    {
        var time = new FakeTimeProvider();
        var (client, stream) = await RawFrames.PairAsync();
        using var stopping = new CancellationTokenSource();
        using (client)
        await using (stream)
        {
            using var session = new FrameSession(stream, FrameSender.Of(new DefaultHttpContext()), node.ServicesWith(time));
            var running = session.RunAsync(stream.Dispose, stopping.Token);
            await client.SendAsync(why switch
            {
                "stalled" => Enumerable.Range(1, 500).Select(id => RawFrames.Call((ulong)id, "GetMany", node.Get("medium"))),
                "no complete frame came" => [RawFrames.Call(1, "Ping"), RawFrames.Call(2, "Ping")[..^1]],
                _ => [RawFrames.Call(1, "Ping", token: why == "The token is refused" ? "wrong" : "")],
            });
            await client.ReceiveAsync();
            await (why == "the node is stopping" ? stopping.CancelAsync() : Task.CompletedTask);
            await Eventually.TrueAsync(
                () =>
                {
                    time.Advance(FrameSession.CheckPeriod);
                    return running.IsCompleted;
                },
                "the end of the connection", Stop);
            await running;
            if (why != "stalled")
            {
                Assert.Contains(why, (await client.ReceiveAsync()).Detail, StringComparison.Ordinal);
            }
        }
    }
}
