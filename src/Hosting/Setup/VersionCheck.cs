using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>Asks a running node of this machine, and its upstreams up to the hub, for what <see cref="RollingUpgrade"/> judges.</summary>
internal sealed class VersionCheck(TextWriter output, TimeProvider time)
{
    /// <summary>Ends the search in a replication loop.</summary>
    private const int MaxRegions = 8;

    /// <summary>Returns the cause and its remedy; null if no obstacle is known.</summary>
    /// <param name="gateway">Of the node, as this machine reaches it.</param>
    /// <param name="certificate">Of the node; null without TLS.</param>
    public async Task<string?> FindObstacleAsync(string gateway, CertificateFiles? certificate)
    {
        List<NodeStatus> seen = [];
        try
        {
            using var transport = certificate is { } files ? new PeerTransport(files, time, static _ => { }) : null;
            string[] next = [gateway];
            for (var asked = 0; asked < MaxRegions && next.Length > 0; asked++)
            {
                var region = await AskAsync(next, transport);
                seen.AddRange(region);
                next = [.. region.SelectMany(node => node.Upstreams).Except(seen.Select(node => node.Gateway))];
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The new version may be what this node needs in order to work again. An upstream may deny its status to a replica; the
            // hub is then checked when its own machines are upgraded.
            if (seen.Count == 0)
            {
                await output.WriteLineAsync(
                    $"The versions of the nodes were not checked, because {gateway} does not answer: {Diagnosis.InShort(e.Message)}");
            }
        }

        return RollingUpgrade.FindObstacle(seen);
    }

    private async Task<NodeStatus[]> AskAsync(string[] gateways, PeerTransport? transport)
    {
        await using var link = new GatewayLink(
            new() { Gateways = gateways, Transport = transport, ResponseTimeout = ClusterWalk.AnswerTimeout }, time,
            NullLoggerFactory.Instance);
        link.Start();
        var session = await link.ConnectAsync(ClusterWalk.AnswerTimeout, CancellationToken.None);
        return (await session.Grains.GetGrain<IClusterGrain>(0).Status().WaitOrAbandonAsync(session)).Nodes;
    }
}
