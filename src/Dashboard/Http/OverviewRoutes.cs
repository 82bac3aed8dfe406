using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Serves what all viewers share: the overview, and the nodes of a region.</summary>
internal sealed class OverviewRoutes(OverviewFeed feed, RegionNodes nodes, IHostApplicationLifetime host) : IRoutes
{
    public IEnumerable<Route> Routes =>
    [
        Route.Get("/api/overview", AdminOperation.SeeCluster, OverviewAsync),
        Route.Get("/api/regions/{region}", AdminOperation.SeeCluster, RegionAsync),
        Route.Get("/api/regions/{region}/{node}", AdminOperation.SeeCluster, NodeAsync),
    ];

    private async Task OverviewAsync(RouteCall call) => await (new Parameters(call.Context, call.Target.Query).Flag("stream")
        ? call.StreamAsync(() => StreamAsync(call.Context))
        : call.WriteAsync(await feed.GetAsync(call.Cancellation).ConfigureAwait(false))).ConfigureAwait(false);

    private async Task StreamAsync(HttpContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, host.ApplicationStopping);
        try
        {
            if (!await feed.RunAsync(context, stop.Token).ConfigureAwait(false))
            {
                throw new BadRequestException(
                    $"{OverviewFeed.MaxViewers} pages are open already. Close one of them.", StatusCodes.Status503ServiceUnavailable);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The page comes back by itself.
        }
    }

    private async Task RegionAsync(RouteCall call)
    {
        var region = await nodes.GetAsync(call.First, call.Cancellation).ConfigureAwait(false);
        await call.WriteAsync(region ?? throw RouteCall.NotFound($"There is no region '{call.First}'.")).ConfigureAwait(false);
    }

    private async Task NodeAsync(RouteCall call)
    {
        var trend = await nodes.GetTrendAsync(call.First, call.Rest!, call.Cancellation).ConfigureAwait(false);
        await call.WriteAsync(trend ?? throw RouteCall.NotFound($"There is no such node in region '{call.First}'.")).ConfigureAwait(false);
    }
}
