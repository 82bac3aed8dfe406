using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>What all connections with frames share.</summary>
internal sealed record FrameServices(IApiNode Node, FrameMethods Methods, TimeProvider Time, ILogger Logger);

/// <summary>Upgrades a connection of the HTTP port to frames.</summary>
internal sealed class FrameApi(IApiNode node, IHostApplicationLifetime lifetime, TimeProvider time, ILogger<FrameApi> logger)
{
    // Only when it is needed: binding the methods would delay the start of every node.
    private readonly Lazy<FrameServices> _services = new(() => new(node, FrameMethods.Of(node), time, logger));

    public async Task HandleAsync(HttpContext context)
    {
        var upgrade = context.Features.Get<IHttpUpgradeFeature>();
        try
        {
            await node.CheckAsync(context).ConfigureAwait(false);
            if (upgrade?.IsUpgradableRequest != true || context.Request.Headers.Upgrade != FrameFormat.Protocol)
            {
                throw new BadRequestException(
                    "This path is for the .NET client. It needs HTTP/1.1, "
                    + $"and the headers 'Connection: Upgrade' and 'Upgrade: {FrameFormat.Protocol}'.");
            }
        }
        catch (Exception e) when (e is QuicksilverException or BadRequestException)
        {
            var error = ApiError.Of(e)!;
            if (error.Refusal is { } refusal)
            {
                node.OnRefused(context, refusal);
            }

            await HttpApi.WriteAsync(context, error).ConfigureAwait(false);
            return;
        }

        // Each call has its own trace, or none.
        Activity.Current = null;
        context.Response.Headers.Upgrade = FrameFormat.Protocol;
        using var session = new FrameSession(await upgrade.UpgradeAsync().ConfigureAwait(false), FrameSender.Of(context), _services.Value);
        await session.RunAsync(context.Abort, lifetime.ApplicationStopping).ConfigureAwait(false);
    }
}
