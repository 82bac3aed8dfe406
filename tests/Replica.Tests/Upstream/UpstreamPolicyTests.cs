using Microsoft.Extensions.Time.Testing;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: a region that gets no pages leaves a member without a leader, or a silent one, within seconds, and stays during an election. Method: the policy
/// with fake time, driven as its link does; members say what the test makes them say.
/// </summary>
public sealed class UpstreamPolicyTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _store;
    private readonly UpstreamPolicy _policy;
    private readonly long _start;

    // The age of a member, seconds; null if it does not answer.
    private Func<string, double?> _age = _ => 0;
    private string? _downstream;

    public UpstreamPolicyTests()
    {
        _store = new(_directory.Sub("eu"));
        _start = _time.GetTimestamp();
        _policy = new(NodeId.Parse("eu-0"), () => ["a:1", "b:1"], _store.Store.Fence, () => _store.Store.Progress.Cluster, new(new(), new Random(1)), _time)
        {
            Describe = Describe, IsDownstream = gateway => gateway == _downstream,
        };
        _policy.Order();
        _policy.OnConnected(Session("a:1"), isReturn: false);
        _policy.OnHeard("a:1", TimeSpan.Zero, _store.Store.Progress.Position);
    }

    private double Now => _time.GetElapsedTime(_start).TotalSeconds;

    private static LinkSession Session(string gateway) =>
        new(null!, new("", "", NodeId.Parse(gateway[..1]), RegionName.Parse("hub"), NodeRole.Hub, [gateway]), gateway, CancellationToken.None);

    private Task<SourceDescription> Describe(LinkSession session) => _age(session.Gateway) is { } age
        ? Task.FromResult(new SourceDescription(
            session.Hello.Node, _store.Store.Progress.Cluster, _store.Store.Progress.Position, default, TimeSpan.FromSeconds(age), [session.Hello.Node]))
        : new TaskCompletionSource<SourceDescription>().Task;

    /// <summary>The second at which the region fails over; null if it does not within ten. Off the test's context, so that timers continue what awaits them.</summary>
    private Task<double?> FailoverAsync() => Task.Run(async () =>
    {
        for (; Now < 10; _time.Advance(_policy.Period!.Value))
        {
            foreach (var other in _policy.TakeProbes(isFit: true))
            {
                var isBetter = _policy.IsBetterAsync(Session(other), CancellationToken.None);
                while (!isBetter.IsCompleted)
                {
                    _time.Advance(TimeSpan.FromMilliseconds(50));
                }

                if (await isBetter)
                {
                    return (double?)Now;
                }
            }
        }

        return null;
    });

    [Fact]
    public async Task A_member_without_a_leader_is_left_for_one_that_has_one()
    {
        _age = gateway => gateway == "a:1" ? Now : 0;
        Assert.InRange((await FailoverAsync())!.Value, 1.5, 2.5);
        Assert.Equal(["b:1", "a:1"], _policy.Order());
    }

    [Fact]
    public async Task A_silent_member_is_left_as_soon_as_the_others_have_a_leader()
    {
        _age = gateway => gateway == "a:1" ? null : Now < 2 ? Now : 0;
        Assert.InRange((await FailoverAsync())!.Value, 2, 3);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(100)]
    public async Task A_member_is_not_left_in_an_election_although_it_learns_of_the_leader_last(double seconds)
    {
        _age = gateway => Now < seconds + (gateway == "a:1" ? 0.2 : 0) ? Now : 0;
        Assert.Null(await FailoverAsync());
    }

    [Theory]
    [InlineData(2)]
    [InlineData(100)]
    public async Task A_preferred_member_is_not_returned_to_before_it_has_a_leader_nor_because_of_an_election(double seconds)
    {
        // The third source of a process: it is not left for a preferred one for 30 s.
        _policy.OnConnected(Session("b:1"), isReturn: false);
        _policy.OnConnected(Session("b:1"), isReturn: false);
        _age = _ => Now < seconds ? Now : 0;
        Assert.Null(await FailoverAsync());
    }

    [Fact]
    public async Task A_member_from_before_a_restore_is_never_better()
    {
        var progress = _store.Store.Progress;
        _store.Store.Fence.Hear(progress.Cluster, progress.Position.History.Restored(DateTimeOffset.UnixEpoch.AddYears(50), 1));
        _age = gateway => gateway == "a:1" ? Now : 0;
        Assert.Null(await FailoverAsync());
    }

    [Fact]
    public void A_downstream_is_not_tried()
    {
        _downstream = "b:1";
        Assert.Equal(["a:1"], _policy.Order());
    }

    public void Dispose()
    {
        _store.Dispose();
        _directory.Dispose();
    }
}
