using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core.Protocol;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>
/// Goal: a call over frames ends as one over gRPC does, whatever the other side does. Method: the test plays the node on a real
/// socket, in fake time.
/// </summary>
public sealed class FrameClientTests : IAsyncLifetime
{
    private static readonly Marshaller<ReadResponse> s_marshaller =
        Marshallers.Create<ReadResponse>((_, _) => { }, context => ReadResponse.Parser.ParseFrom(context.PayloadAsReadOnlySequence()));

    private static readonly Method<ReadResponse, ReadResponse> s_echo = new(MethodType.Unary, "test", "Echo", s_marshaller, s_marshaller);

    private readonly FakeTimeProvider _time = new();
    private string _token = "first";
    private RawFrames _node = null!;
    private FrameConnection _connection = null!;
    private Task<string> _running = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (_node, var stream) = await RawFrames.PairAsync();
        _connection = new(stream, () => _token, _time);
        _running = _connection.RunAsync(CancellationToken.None);
        Assert.Equal(FrameKind.Open, (await _node.ReceiveAsync()).Kind);
    }

    public async ValueTask DisposeAsync()
    {
        _node.Dispose();
        await _running;
        _connection.Dispose();
    }

    private Task<ReadResponse>? TryCall(CallOptions options = default, int bytes = 0) =>
        _connection.TryCall(s_echo, new() { Block = ByteString.CopyFrom(new byte[bytes]) }, options)?.WaitAsync(Eventually.Deadline, Stop);

    private static byte[] Answer(ulong id, string text) =>
        RawFrames.BytesOf(new() { Kind = FrameKind.Answer, Id = id }, new ReadResponse { Problem = text }.ToByteArray());

    private static async Task<StatusCode> StatusOfAsync(Task? call) => (await Assert.ThrowsAsync<RpcException>(() => call!)).StatusCode;

    [Fact]
    public async Task Answers_come_in_any_order_and_a_token_is_sent_only_when_it_is_new()
    {
        var (first, second) = (TryCall()!, TryCall()!);
        _token = "second";
        var third = TryCall()!;
        FrameHead[] calls = [await _node.ReceiveAsync(), await _node.ReceiveAsync(), await _node.ReceiveAsync()];
        Assert.Equal(["first", "", "second"], calls.Select(call => call.Token));

        await _node.SendAsync(Answer(calls[2].Id, "third"));
        Assert.Equal("third", (await third).Problem);
        await _node.SendAsync(
            RawFrames.BytesOf(
                new() { Kind = FrameKind.Error, Id = calls[1].Id, Status = 8, Fields = { new FrameField { Name = "a", Value = "b" } } }),
            Answer(calls[0].Id, "first"));
        var error = await Assert.ThrowsAsync<RpcException>(() => second);
        Assert.Equal((StatusCode.ResourceExhausted, "b", "first"), (error.StatusCode, error.Trailers.GetValue("a"), (await first).Problem));
    }

    [Fact]
    public async Task A_cancelled_or_late_call_ends_at_once_is_cancelled_at_the_node_and_may_still_be_answered()
    {
        using var cancellation = new CancellationTokenSource();
        var cancelled = TryCall(new(cancellationToken: cancellation.Token));
        var late = TryCall(new(deadline: _time.GetUtcNow().UtcDateTime.AddSeconds(5)));
        await cancellation.CancelAsync();
        Assert.Equal(StatusCode.Cancelled, await StatusOfAsync(cancelled));
        _time.Advance(TimeSpan.FromSeconds(6));
        Assert.Equal(StatusCode.DeadlineExceeded, await StatusOfAsync(late));
        foreach (var expected in new[] { (FrameKind.Call, 1UL), (FrameKind.Call, 2UL), (FrameKind.Cancel, 1UL), (FrameKind.Cancel, 2UL) })
        {
            var head = await _node.ReceiveAsync();
            Assert.Equal(expected, (head.Kind, head.Id));
        }

        var next = TryCall()!;
        await _node.SendAsync(Answer(1, "late"), Answer(2, "late"), Answer(3, "next"));
        Assert.Equal("next", (await next).Problem);
    }

    [Fact]
    public async Task A_large_request_and_one_too_many_are_left_to_gRPC_and_all_others_fail_with_the_connection()
    {
        Assert.Null(TryCall(bytes: FrameFormat.MaxRequestBytes));
        var calls = Enumerable.Range(0, FrameFormat.MaxCalls).Select(_ => TryCall()).ToList();
        Assert.Null(TryCall());
        _node.Dispose();
        Assert.All(await Task.WhenAll(calls.Select(StatusOfAsync)), status => Assert.Equal(StatusCode.Unavailable, status));
        Assert.Null(TryCall());
    }

    [Fact]
    public async Task After_the_node_asks_to_close_no_call_starts_and_the_others_are_answered()
    {
        var (first, second) = (TryCall()!, TryCall()!);
        await _node.SendAsync(RawFrames.BytesOf(new() { Kind = FrameKind.Close, Detail = "the node is stopping" }), Answer(1, "first"));
        await first;
        Assert.Null(TryCall());
        Assert.False(_running.IsCompleted);
        await _node.SendAsync(Answer(2, "second"));
        Assert.Equal(("second", "the node is stopping"), ((await second).Problem, await _running.WaitAsync(Eventually.Deadline, Stop)));
    }

    [Fact]
    public async Task A_connection_ends_if_the_node_does_not_even_answer_that_a_call_is_cancelled()
    {
        var late = TryCall(new(deadline: _time.GetUtcNow().UtcDateTime.AddSeconds(5)));
        _time.Advance(TimeSpan.FromSeconds(6));
        Assert.Equal(StatusCode.DeadlineExceeded, await StatusOfAsync(late));
        Assert.False(_running.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(30));
        Assert.Contains("does not answer", await _running.WaitAsync(Eventually.Deadline, Stop), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unknown kind")]
    [InlineData("was not made")]
    [InlineData("the limits are")]
    public async Task A_node_that_breaks_the_protocol_ends_the_connection(string why)
    {
        var call = TryCall();
        await _node.SendAsync(why switch
        {
            "unknown kind" => [RawFrames.BytesOf(new() { Kind = (FrameKind)99 })],
            "was not made" => [Answer(7, "")],
            _ => ["HTTP/1.1 502 Bad Gateway\r\n"u8.ToArray()],
        });
        Assert.Equal(StatusCode.Unavailable, await StatusOfAsync(call));
        Assert.Contains(why, await _running, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Where_the_upgrade_is_refused_calls_stay_unary_and_it_is_tried_again_only_after_minutes()
    {
        var old = new NotFound();
        await using var carrier = new FrameCarrier(new("http://127.0.0.1:1"), new(old), () => _token, _time, NullLogger.Instance);
        var unary = new AsyncUnaryCall<ReadResponse>(Task.FromResult(new ReadResponse()), null!, null!, null!, null!);
        var context = new ClientInterceptorContext<ReadResponse, ReadResponse>(s_echo, null, default);
        void Call() => Assert.Same(unary, carrier.AsyncUnaryCall(new(), context, (_, _) => unary));
        for (var i = 0; i < FrameCarrier.CallsBeforeFrames; i++)
        {
            Assert.Equal(0, old.Requests);
            Call();
        }

        await Eventually.TrueAsync(() => old.Requests == 1, "the upgrade", Stop);
        Assert.Contains("status 404", await carrier.StartAsync(), StringComparison.Ordinal);
        Call();
        var start = _time.GetTimestamp();
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(30));
                return old.Requests > 1;
            },
            "the second upgrade", Stop);
        Assert.True(_time.GetElapsedTime(start) >= TimeSpan.FromMinutes(2));
    }

    [Fact]
    public async Task A_read_with_a_large_response_is_repeated_by_gRPC_and_a_write_is_not()
    {
        var (node, stream) = await RawFrames.PairAsync();
        using var closing = node;
        await using var carrier =
            new FrameCarrier(new("http://127.0.0.1:1"), new(new Upgrading(stream)), () => _token, _time, NullLogger.Instance);
        var opening = carrier.StartAsync();
        await node.SendAsync(RawFrames.BytesOf(await node.ReceiveAsync()));
        Assert.Null(await opening);
        var context = new ClientInterceptorContext<ReadResponse, ReadResponse>(s_echo, null, default);
        Task<ReadResponse> CallAsync() => carrier
            .AsyncUnaryCall(
                new(), context, (_, _) => new(Task.FromResult(new ReadResponse { Problem = "unary" }), null!, null!, null!, () => { }))
            .ResponseAsync.WaitAsync(Eventually.Deadline, Stop);

        foreach (var mayRepeat in new[] { true, false })
        {
            var call = CallAsync();
            await node.SendAsync(
                RawFrames.BytesOf(new() { Kind = FrameKind.TooLarge, Id = (await node.ReceiveAsync()).Id, MayRepeat = mayRepeat }));
            Assert.Equal(mayRepeat ? null : StatusCode.Unavailable, (await Record.ExceptionAsync(() => call) as RpcException)?.StatusCode);

            // The next call of the method does not try a frame, and one a second later does.
            Assert.Equal("unary", (await CallAsync()).Problem);
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    private sealed class Upgrading(Stream stream) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.SwitchingProtocols) { Content = new Duplex(stream) });

        /// <summary>The stream of <see cref="StreamContent"/> can only be read.</summary>
        private sealed class Duplex(Stream stream) : StreamContent(stream)
        {
            private readonly Stream _stream = stream;

            protected override Task<Stream> CreateContentReadStreamAsync(CancellationToken cancellationToken) => Task.FromResult(_stream);
        }
    }

    private sealed class NotFound : HttpMessageHandler
    {
        private int _requests;

        public int Requests => Volatile.Read(ref _requests);

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _requests);
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound));
        }
    }
}
