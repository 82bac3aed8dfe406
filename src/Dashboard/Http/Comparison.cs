using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Compares the data of all nodes, as <c>qs verify</c>. Each node reads all that it has, so there is one comparison at a time.</summary>
internal sealed class Comparison(DashboardOptions options, KnownGateways known, TimeProvider time, ILoggerFactory loggers) : IRoutes
{
    private int _running;

    public IEnumerable<Route> Routes => [Route.Events("/api/compare", AdminOperation.SeeCluster, call => RunAsync(call.Context))];

    /// <summary>Sends one event for each node when all have been compared.</summary>
    public async Task RunAsync(HttpContext context)
    {
        if (Interlocked.Exchange(ref _running, 1) == 1)
        {
            throw new BadRequestException("A comparison is running already. Wait until it ends.", StatusCodes.Status409Conflict);
        }

        try
        {
            var stream = new EventStream(context);
            var inspector = new ClusterInspector([.. known.Hub, .. options.GivenGateways, .. known.Regions], time, loggers)
            {
                Certificate = options.Certificate, Relay = options.Relay, Remembered = options.Remembered,
            };
            var comparing = inspector.VerifyAsync(context.RequestAborted);
            while (await Task.WhenAny(comparing, Task.Delay(EventStream.Heartbeat, time, context.RequestAborted)).ConfigureAwait(false) != comparing)
            {
                await stream.BeatAsync().ConfigureAwait(false);
            }

            var result = await comparing.ConfigureAwait(false);
            foreach (var node in result.Nodes)
            {
                var state = node.Problem is not null ? "failed" : result.Different.Contains(node.Node) ? "different" : "equal";
                await WriteAsync(stream, node.Node.Value, node.Region.Value, node.Position.Revision.Value, state, node.Rows, node.Problem).ConfigureAwait(false);
            }

            foreach (var silent in result.Unreachable)
            {
                await WriteAsync(stream, silent.Address, null, null, "silent", null, silent.Why).ConfigureAwait(false);
            }

            await stream.EndAsync().ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _running, 0);
        }
    }

    private static Task WriteAsync(EventStream stream, string node, string? region, long? revision, string state, long? rows, string? problem) => stream.WriteAsync(json =>
    {
        json.WriteString("node", node);
        json.WriteString("region", region);
        json.WriteFigure("revision", revision);
        json.WriteString("state", state);
        json.WriteFigure("rows", rows);
        json.WriteString("problem", problem);
    });
}
