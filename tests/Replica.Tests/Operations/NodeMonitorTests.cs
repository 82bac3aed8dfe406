namespace Quicksilver.Replica.Tests;

/// <summary>Goal: a node that does not follow its upstream gets no traffic, and one that is cut off keeps it. Method: the rule alone.</summary>
public sealed class NodeMonitorTests
{
    [Theory]
    [InlineData(null, 500, 30, false)]
    [InlineData(10, 500, 30, false)]
    [InlineData(40, 3, 30, false)]
    [InlineData(40, 20, 30, false)]
    [InlineData(40, 35, 30, true)]
    [InlineData(40, null, 30, true)]
    [InlineData(10, 4, 1, false)]
    public void A_node_that_is_connected_and_hears_nothing_is_not_ready(int? connected, int? silence, int maxLag, bool isSaid)
    {
        var said = ReplicaRole.SilenceOf(Seconds(connected), Seconds(silence), TimeSpan.FromSeconds(maxLag));
        Assert.Equal(isSaid, said is not null);
    }

    private static TimeSpan? Seconds(int? count) => count is { } some ? TimeSpan.FromSeconds(some) : null;
}
