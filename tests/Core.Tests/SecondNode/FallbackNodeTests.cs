using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a node of another region delivers while the first node hangs, and never undoes a pause. Method: on virtual time, the first
/// node has one state for each change.
/// </summary>
public sealed class FallbackNodeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("lags paused lags", "Ok Unavailable Ok", 3)]
    [InlineData("hangs hangs", "Ok Ok", 1)]
    [InlineData("paused hangs hangs", "Unavailable Unavailable Unavailable", 2)]
    public async Task A_change_is_delivered_unless_the_first_node_was_last_seen_paused(string states, string expected, int questions)
    {
        var (time, state, asked) = (new FakeTimeProvider(), "", 0);
        await using var link = new Link();
        var node = new FallbackNode(link.Current, link, new(time), null, _ => AskAsync(), time);
        var answers = new List<ReadStatus>();
        foreach (var next in states.Split(' '))
        {
            state = next;
            var answer = node.WatchAsync(new(1), new(default, default, null, 1, TimeSpan.Zero), Stop).AsTask();
            await Eventually.TrueAsync(
                () =>
                {
                    time.Advance(FallbackNode.AnswerLimit);
                    return answer.IsCompleted;
                },
                "the answer", Stop);
            answers.Add((await answer).Status);
        }

        Assert.Equal((expected, questions), (string.Join(' ', answers), asked));

        Task<NodeHealth> AskAsync()
        {
            asked++;
            var health = new NodeHealth(default, null) { Staleness = state == "paused" ? Staleness.Paused : Staleness.None };
            return state == "hangs" ? new TaskCompletionSource<NodeHealth>().Task : Task.FromResult(health);
        }
    }

    private sealed class Node : TestNode
    {
        public override ValueTask<AnswerContext> PingAsync() => default;

        public override ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
            new(new WatchAnswer(ReadStatus.Ok, default, default, new(default, default, new(5)), default, null));
    }

    private sealed class Link : ILink
    {
        public LinkSession Current { get; } =
            new(new Node(), new("", "", NodeId.Parse("a"), RegionName.Parse("eu"), NodeRole.Replica, []), "a:1", CancellationToken.None);

        public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) => new(Current);

        public ValueTask DisposeAsync() => default;
    }
}
