using Quicksilver.Core;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: regions with the same list of upstreams share them evenly if they are to. Method: the orders of 330 regions.</summary>
public sealed class UpstreamOrderTests
{
    private static readonly List<string> Members = ["hub-0:30000", "hub-1:30000", "hub-2:30000"];

    private static IEnumerable<List<string>> Orders(bool isSpread) =>
        Enumerable.Range(0, 330).Select(i => UpstreamOrder.Of(Members, RegionName.Parse($"city-{i}"), isSpread));

    [Fact]
    public void Spread_regions_prefer_each_member_about_equally_often_also_if_one_has_failed()
    {
        Assert.All(Members, member => Assert.InRange(Orders(isSpread: true).Count(order => order[0] == member), 85, 135));
        Assert.All(Members[1..], member =>
            Assert.InRange(Orders(isSpread: true).Count(order => order.First(other => other != Members[0]) == member), 135, 195));
    }

    [Fact]
    public void Otherwise_the_list_is_the_order() => Assert.All(Orders(isSpread: false), order => Assert.Equal(Members, order));
}
