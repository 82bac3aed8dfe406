using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>Reports over the link that a replica pulls by.</summary>
/// <param name="upstream">The session with the upstream; null while there is none, and on a hub node.</param>
internal sealed class Reports(NodeContext node, Func<LinkSession?> upstream, TimeProvider time) : IReports
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    /// <inheritdoc/>
    public async ValueTask<ReportAnswer?> SendAsync(RegionOverview[]? regions)
    {
        if (upstream() is not { } session || session.Hello.Region == node.Region)
        {
            return null;
        }

        try
        {
            var above = session.Grains.GetGrain<IOverviewGrain>(0);
            var answer = regions is null
                ? above.Wanted()
                : above.Report(new(node.Node, session.Hello.Node, node.Store.Progress.Cluster, regions));
            return await answer.AsTask().WaitOrAbandonAsync(session, Patience, time, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The link says what is wrong with it, and the next report comes soon.
            return null;
        }
    }
}
