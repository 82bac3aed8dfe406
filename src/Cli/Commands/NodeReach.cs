using Quicksilver.Client;
using Quicksilver.Cluster;

namespace Quicksilver.Cli.Commands;

/// <summary>Finds the nodes that a committed change has not reached.</summary>
internal static class NodeReach
{
    /// <summary>Most warnings about single nodes: a cluster can have hundreds.</summary>
    public const int MaxNamed = 10;

    /// <summary>The time in which a connected node gets a change.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    /// <summary>Waits a short time for the nodes that may catch up, and returns those that are still behind.</summary>
    public static async Task<(Inspection Inspection, List<NodeStatus> Behind)> WaitAsync(
        Invocation run, Func<NodeStatus, bool> isBehind, Predicate<NodeStatus> mayCatchUp)
    {
        var start = TimeProvider.System.GetTimestamp();
        await foreach (var inspection in run.Inspector.WatchStatusAsync(Period, run.Cancellation))
        {
            var behind = inspection.Nodes.Where(isBehind).ToList();
            if (!behind.Exists(mayCatchUp) || TimeProvider.System.GetElapsedTime(start) >= Patience)
            {
                return (inspection, behind);
            }
        }

        throw new OperationCanceledException(run.Cancellation);
    }
}
