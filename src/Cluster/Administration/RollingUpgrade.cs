using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Decides whether a running cluster can be upgraded to this build one node at a time. Installers ask before they stop a node.</summary>
internal static class RollingUpgrade
{
    /// <summary>The last release. Older nodes do not work beside this build.</summary>
    private static readonly Version s_oldest = new(0, 7);

    /// <summary>Returns the cause and its remedy, to be read after "because"; null if there is no obstacle.</summary>
    /// <param name="nodes">Those that answer.</param>
    public static string? FindObstacle(IReadOnlyCollection<NodeStatus> nodes)
    {
        if (nodes.FirstOrDefault(node => Version.TryParse(node.Version.Split('-', '+')[0], out var version) && version < s_oldest) is { } old)
        {
            return $"{old.Node} runs version {old.Version}, which does not work beside this one. "
                + $"Upgrade all nodes to {s_oldest} first, or stop all nodes for the upgrade.";
        }

        // A member can lag, and one without data reports 0. If all members are upgraded already, no later installation makes it worse.
        var hub = nodes.Where(node => node.Role == NodeRole.Hub).ToList();
        var level = hub.Select(node => node.FeatureLevel).DefaultIfEmpty().Max();
        return level is > 0 and < FeatureLevels.LowestWritable && hub.Exists(node => node.SupportedFeatureLevel < FeatureLevels.Supported)
            ? $"the hub has feature level {level}. This version would raise it, which changes rights and guards. "
                + "Take the steps of docs/upgrade.md#from-a-version-before-07, and run 'qs hub upgrade' first."
            : null;
    }
}
