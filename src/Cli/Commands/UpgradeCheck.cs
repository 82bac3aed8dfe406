using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>A leader raises the feature level only as far as its own version knows, and reports that as a success.</summary>
internal static class UpgradeCheck
{
    /// <summary>The staged keyspaces whose plans become strict with the upgrade, as far as the caller may read them.</summary>
    public static async Task<List<string>> FindLenientPlansAsync(Invocation run)
    {
        try
        {
            return await new RolloutClient(run.Client).ListAsync(run.Cancellation)
                .Where(one => one.State.Plan!.IsStrict is null).Select(one => one.Name).ToListAsync(run.Cancellation);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return [];
        }
    }

    /// <summary>Says why the upgrade is not complete, or returns null. It only warns if the whole hub is older than this tool.</summary>
    public static async Task<string?> FindOldLeaderAsync(Invocation run)
    {
        List<NodeStatus> hub;
        try
        {
            hub = [.. (await run.Inspector.StatusAsync(run.Cancellation)).Nodes.Where(node => node.Role == NodeRole.Hub)];
        }
        catch (QuicksilverException e)
        {
            run.Warn($"cannot check that the leader runs the newest version of the hub. {e.Message}");
            return null;
        }

        if (hub.Find(node => node.RaftRole == RaftRole.Leader) is not { } leader)
        {
            return null;
        }

        var limit = $"runs version {leader.Version}, so the feature level stays at {leader.SupportedFeatureLevel}";
        if (hub.Exists(node => node.SupportedFeatureLevel > leader.SupportedFeatureLevel))
        {
            return $"The leader '{leader.Node}' {limit}. Upgrade it, and run this command again.";
        }

        if (leader.SupportedFeatureLevel < FeatureLevels.Supported)
        {
            run.Warn($"the hub {limit}. For level {FeatureLevels.Supported}, upgrade its members first.");
        }

        return null;
    }
}
