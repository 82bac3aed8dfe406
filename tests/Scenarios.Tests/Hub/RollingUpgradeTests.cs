using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: an installation stops before it would mix versions that do not work together, or change rights. Method: a table of states.</summary>
public sealed class RollingUpgradeTests
{
    /// <summary>Each hub member is VERSION/LEVEL. Only 0.8 supports today's level.</summary>
    [Theory]
    [InlineData("0.7.0/9 0.7.0/9", null)]
    [InlineData("0.7.0/6 0.8.0/6", null)]
    [InlineData("0.7.0/5 0.7.0/9 0.7.0/0", null)]
    [InlineData("0.8.0/3 0.8.0/3", null)]
    [InlineData("0.10.0/10", null)]
    [InlineData("0.7.0/8 0.6.0+626ad589/8", "hub-1 runs version 0.6.0")]
    [InlineData("0.1.0/0", "stop all nodes")]
    [InlineData("0.7.0/5 0.8.0/5", "feature level 5")]
    public void Only_an_old_node_or_a_low_level_is_an_obstacle(string members, string? expected)
    {
        var nodes = members.Split(' ').Select(member => member.Split('/')).Select((member, at) => new NodeStatus(
            NodeId.Parse($"hub-{at}"), NodeRole.Hub, RegionName.Parse("hub"), "", default, default, default, RaftRole.Follower,
            default, 0, null, "", [], [], 0, "", default, null, 0, 0, [], [], default)
        {
            Version = member[0], FeatureLevel = int.Parse(member[1], System.Globalization.CultureInfo.InvariantCulture),
            SupportedFeatureLevel = member[0] == "0.8.0" ? FeatureLevels.Supported : FeatureLevels.Baseline,
        });

        var obstacle = RollingUpgrade.FindObstacle([.. nodes]);

        Assert.Equal(expected is null, obstacle is null);
        Assert.Contains(expected ?? "", obstacle ?? "", StringComparison.Ordinal);
    }
}
