using System.Text;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: gets of values that a node must fetch neither hold up nor fail other gets. Method: the batcher, and the client, over a node that defers the keys that
/// begin with "miss".
/// </summary>
public sealed class DeferredGetTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static bool IsMiss(Key key) => key.Span.StartsWith("miss"u8);

    [Fact]
    public async Task Misses_take_no_place_of_the_batcher_and_fail_alone()
    {
        var (first, late) = (new TaskCompletionSource(), new TaskCompletionSource<Entry?>());
        static Entry Read(Key key) => IsMiss(key) ? GetBatcher.Deferred : new(key.Memory, default, new(1));
        var batcher = new GetBatcher(
            async (key, _, _) =>
            {
                await first.Task;
                return Read(key);
            },
            (keys, entries, _) =>
            {
                keys.Select(Read).ToArray().CopyTo(entries, 0);
                return Task.FromResult<IReadOnlyList<int>>([]);
            },
            (_, _, _) => new(late.Task));
        Task<Entry?> Get(string key) => batcher.GetAsync(key, new(TimeProvider.System, Eventually.Deadline), Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);

        // Two go straight, and the third is merged with a hit.
        Task<Entry?>[] misses = [Get("miss-1"), Get("miss-2"), Get("miss-3")];
        var hit = Get("hit");
        first.SetResult();
        Assert.Equal(("hit", "next"), ((await hit)!.Text, (await Get("next"))!.Text));
        Assert.DoesNotContain(misses, miss => miss.IsCompleted);

        late.SetException(new QuicksilverException(QuicksilverErrorCode.Unavailable, "No owner."));
        foreach (var miss in misses)
        {
            await Assert.ThrowsAsync<QuicksilverException>(() => miss);
        }
    }

    [Fact]
    public async Task A_deferred_value_is_asked_for_alone_and_again_while_it_is_unavailable()
    {
        var node = new Node();
        await using var client = new QuicksilverClient(new TestLink(TimeProvider.System, node: node), new() { Deadline = TimeSpan.FromMinutes(1) }, TimeProvider.System);
        Assert.Equal("value", (await client.Keyspace("flags").GetAsync("miss", cancellation: Stop))!.Text);
        Assert.Equal([true, false, false], node.MayDefer);
    }

    [Fact]
    public void A_value_that_stays_unavailable_is_a_transient_error_with_the_reason_of_the_node()
    {
        var e = ReadErrorMapper.ToException(ReadStatus.ValueUnavailable, default, "The key exists", "flags");
        Assert.Equal((QuicksilverErrorCode.Unavailable, true), (e.Code, e.IsTransient));
        Assert.Equal("The key exists. Retry later; 'qs status' shows which owners are down.", e.Message);
    }

    [Theory]
    [InlineData(ReadStatus.ValueUnavailable)]
    [InlineData(ReadStatus.NoValueSource)]
    internal async Task A_watch_that_loads_reports_an_unavailable_value_and_continues_when_it_is_back(ReadStatus refusal)
    {
        var node = new Node { ScanStatus = refusal };
        await using var client = new QuicksilverClient(
            new TestLink(TimeProvider.System, node: node), new() { Deadline = TimeSpan.FromMilliseconds(20) }, TimeProvider.System);
        var options = new WatchOptions { WithInitialState = true, Trouble = _ => node.ScanStatus = ReadStatus.Ok };
        Assert.IsType<WatchEvent.Loaded>(await client.Keyspace("flags").WatchAsync(options, Stop).FirstAsync(Stop));
    }

    private sealed class Node : TestNode
    {
        private static readonly AnswerContext Context = new(new(1, 2), new(LogId.Main, new(3, 4), new(10)), new(1_000), null);

        public List<bool> MayDefer { get; } = [];

        public ReadStatus ScanStatus { get; set; }

        public override ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
            new(new WatchAnswer(ReadStatus.Ok, Context, default, Context.Position, default, null));

        public override ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
            new(new ScanAnswer(ScanStatus, Context, new(new byte[] { 0 }), default, null));

        public override ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
            new(new ResolveAnswer(ReadStatus.Ok, Context, new(new(1), name, KeyspaceSettings.Default, new(1)), null));

        public override ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation)
        {
            MayDefer.Add(request.MayDefer);
            var rows = new ByteWriter();
            rows.WriteVarint(1);
            if (request.MayDefer)
            {
                ReadBlocks.WriteWithout(rows, RowState.Deferred);
            }
            else
            {
                ReadBlocks.WriteFound(rows, new(new(1), default, default, Encoding.ASCII.GetBytes("value")));
            }

            return new(new GetManyAnswer(MayDefer.Count == 2 ? ReadStatus.ValueUnavailable : ReadStatus.Ok, Context, new(rows.WrittenMemory), null));
        }
    }
}
