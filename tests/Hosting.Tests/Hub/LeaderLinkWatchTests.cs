using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: an election is not reported as a member that cannot forward writes. Method: observations under a fake clock.</summary>
public sealed class LeaderLinkWatchTests
{
    [Fact]
    public void Only_a_leader_that_stays_unreachable_is_reported()
    {
        var time = new FakeTimeProvider();
        var watch = new LeaderLinkWatch(time);
        var (old, next) = (NodeId.Parse("hub-0"), NodeId.Parse("hub-1"));
        foreach (var leader in new NodeId?[] { old, old, next, next, null, next, next })
        {
            Assert.Null(watch.Observe(leader));
            time.Advance(LeaderLinkWatch.Patience);
        }

        Assert.Equal(next, watch.Observe(next));
        Assert.Null(watch.Observe(null));
    }
}
