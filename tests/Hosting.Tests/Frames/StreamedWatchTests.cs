using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests.Frames;

/// <summary>
/// Goal: one request of a watch carries many changes, within a limit of memory and the rights of its principal. Method: a
/// real node, with frames by hand and with the client. A request ends after 3 s, so a test repeats if it was too slow.
/// </summary>
public sealed class StreamedWatchTests(FrameNode node) : IClassFixture<FrameNode>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IKeyspace Keyspace => node.Admin.Keyspace("frames");

    [Fact]
    public async Task A_client_that_takes_no_parts_gets_one_answer()
    {
        using var client = await WatchAsync(takesParts: false);
        await Keyspace.PutAsync("a", "1", cancellation: Stop);
        Assert.Equal(FrameKind.Answer, (await client.ReceiveAsync()).Kind);
    }

    [Fact]
    public async Task A_watch_that_fills_the_limit_of_its_principal_gives_its_place_back_with_each_change()
    {
        using var credentials = await node.GrantAsync("limited", maxCalls: 1);
        using var client = await WatchAsync(token: credentials.CreateToken(TimeProvider.System.GetUtcNow()));
        await Keyspace.PutAsync("a", "1", cancellation: Stop);
        Assert.Equal(FrameKind.Answer, (await client.ReceiveAsync()).Kind);
    }

    [Fact]
    public Task Each_change_is_a_part_until_the_parts_reach_their_limit() => Eventually.TrueAsync(
        async () =>
        {
            using var client = await WatchAsync();
            for (var parts = 0; ; parts++)
            {
                var put = await Keyspace.PutAsync("a", new byte[(FrameFormat.MaxPartsBytes / 4) - 500], cancellation: Stop);
                var (head, body) = Assert.NotNull(await client.ReceiveOrEndAsync());
                var to = ReadResponse.Parser.ParseFrom(body).To.Revision;
                if (head.Kind == FrameKind.Answer)
                {
                    return parts == 4 && to == put.Revision.Value;
                }

                Assert.Equal((FrameKind.Part, put.Revision.Value), (head.Kind, to));
                Assert.InRange(parts, 0, 3);
            }
        },
        "four parts and a last answer", Stop);

    [Theory]
    [InlineData("right")]
    [InlineData("key")]
    [InlineData("principal")]
    public Task A_stream_ends_before_the_first_change_after_a_removal(string removed) => Eventually.TrueAsync(
        async () =>
        {
            using var credentials = await node.GrantAsync("reader");
            using var client = await WatchAsync(token: credentials.CreateToken(TimeProvider.System.GetUtcNow()));
            await Keyspace.PutAsync("a", "1", cancellation: Stop);
            if ((await client.ReceiveAsync()).Kind != FrameKind.Part)
            {
                return false;
            }

            var (rules, key) = (node.Admin.Keyspace(AccessRows.Keyspace.Value), AccessRows.PrincipalPrefix + "reader");
            Task removal = removed switch
            {
                "right" => rules.PutAsync(key, new AccessRule { Keys = [credentials.PublicKey] }.ToString(), cancellation: Stop).AsTask(),
                "key" => node.GrantAsync("reader"),
                _ => rules.DeleteAsync(key, cancellation: Stop).AsTask(),
            };
            await removal;
            await Keyspace.PutAsync("a", "secret", cancellation: Stop);
            var (head, body) = Assert.NotNull(await client.ReceiveOrEndAsync());
            Assert.NotEqual(FrameKind.Part, head.Kind);
            Assert.DoesNotContain("secret", Encoding.ASCII.GetString(body), StringComparison.Ordinal);
            return head.Status == (int)StatusCode.Unauthenticated
                || ReadResponse.Parser.ParseFrom(body).Status != (uint)Core.ReadStatus.Ok;
        },
        "a refusal", Stop);

    [Fact]
    public async Task A_consumer_that_stands_still_delays_no_other_and_then_gets_changes_of_every_size_once()
    {
        var options = new QuicksilverClientOptions { Gateways = { node.Endpoint.Authority }, UseHttp = true, RequiresFrames = true };
        await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        await using var quick = client.Keyspace("frames").WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        await using var slow = client.Keyspace("frames").WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        Assert.True(await quick.MoveNextAsync() && await slow.MoveNextAsync());
        var first = NextPutAsync(slow);
        var written = new List<(Revision, int)>();
        foreach (var bytes in (int[])[1, 2, 3, 30_000, 30_000, 30_000, 4, 5, 100_000, 6])
        {
            var next = NextPutAsync(quick);
            written.Add(((await Keyspace.PutAsync("a", new byte[bytes], cancellation: Stop)).Revision, bytes));
            Assert.Equal(written[^1], await next);
        }

        Assert.NotNull(((GrpcCalls)client.Connection!.Node).Frames!.SinceLastPart);
        Assert.Equal(written[0], await first);
        foreach (var put in written.Skip(1))
        {
            Assert.Equal(put, await NextPutAsync(slow));
        }
    }

    private static async Task<(Revision, int)> NextPutAsync(IAsyncEnumerator<WatchEvent> events)
    {
        do
        {
            Assert.True(await events.MoveNextAsync());
        }
        while (events.Current is not WatchEvent.Changed);

        var put = Assert.IsType<Change.Put>(Assert.Single(events.Current.ChangesOf()));
        return (put.Entry.Revision, put.Entry.Length);
    }

    private async Task<RawFrames> WatchAsync(bool takesParts = true, string token = "")
    {
        var request = node.Watch();
        (request.After, request.MaxWaitMs, request.MaxBytes) = (node.Admin.Session!.Value.Position.ToWire(), 3_000, Limits.MaxBatchBytes);
        var head = new FrameHead { Kind = FrameKind.Call, Id = 1, Method = "Watch", TakesParts = takesParts, Token = token };
        var client = await RawFrames.UpgradeAsync(node.Endpoint);
        await client.SendAsync(RawFrames.BytesOf(head, request.ToByteArray()));
        return client;
    }
}
