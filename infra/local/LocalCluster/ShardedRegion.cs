using Quicksilver.Cli;

namespace Quicksilver.Local;

/// <summary>Shards a region of a running cluster, as an operator does.</summary>
internal static class ShardedRegion
{
    /// <summary>The last node of the region becomes an edge, the others owners. Returns a line for people. Throws <see cref="TimeoutException"/>.</summary>
    public static async Task<string> SetAsync(LocalCluster cluster, string region, TimeSpan timeout, CancellationToken cancellation)
    {
        var nodes = cluster.Layout.Nodes.Where(node => node.Region == region).ToList();
        var owners = string.Join(',', nodes.SkipLast(1).Select(node => node.Node));
        string[] certificate = nodes[0].Certificate is null ? [] : ["--certificate", cluster.Administrator];
        var begun = TimeProvider.System.GetTimestamp();
        while (true)
        {
            await using var errors = new StringWriter();
            var run = QsCommand.RunAsync(["region", "shard", "set", region, "--owners", owners, "--gateway", nodes[0].Gateway, .. certificate], Stream.Null, errors);
            if (await run.WaitAsync(cancellation) == ExitCodes.Ok)
            {
                return $"{region} is sharded: owners {owners}, edge {nodes[^1].Node}";
            }

            // Nodes that are ready may not have found each other yet.
            if (TimeProvider.System.GetElapsedTime(begun) > timeout)
            {
                throw new TimeoutException($"Region '{region}' could not be sharded:\n{errors}");
            }

            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System, cancellation);
        }
    }
}
