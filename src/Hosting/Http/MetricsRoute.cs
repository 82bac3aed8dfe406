using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using Quicksilver.Api;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Serves the metrics of a node to Prometheus.</summary>
internal static class MetricsRoute
{
    private const string Path = "/metrics";

    /// <summary>
    /// A listener gets these from every Orleans client and silo of the process, and takes megabytes for each. The switch is for tests, which run dozens of nodes in one.
    /// </summary>
    private static readonly string[] s_libraryMeters =
        AppContext.TryGetSwitch("Quicksilver.WithoutLibraryMetrics", out var isOff) && isOff ? [] : ["Microsoft.Orleans", "System.Runtime"];

    public static void Add(WebApplicationBuilder builder, NodeSettings settings, NodeEngines engines)
    {
        if (settings.IsTestServer)
        {
            // Without OpenTelemetry's hosted service, whose failure would stop the node.
            builder.Services.AddSingleton(_ => Configure(Sdk.CreateMeterProviderBuilder(), engines).Build());
            return;
        }

        builder.Services.AddOpenTelemetry().WithMetrics(
            metrics => Telemetry.AddMetrics(Configure(metrics, engines), builder.Configuration, settings.NodeId.Value));
    }

    public static void Map(WebApplication app, NodeSettings settings)
    {
        try
        {
            MapExporter(app);
        }
        catch (Exception e) when (settings.IsTestServer && e.GetBaseException() is MemberAccessException or TypeLoadException)
        {
            var cause = $"The exporter for Prometheus does not fit this program's OpenTelemetry: {e.GetBaseException().Message}\n"
                + "Reference OpenTelemetry.Exporter.Prometheus.AspNetCore in the version of your other OpenTelemetry packages.\n";
            app.MapGet(Path, () => Results.Text(cause, statusCode: StatusCodes.Status501NotImplemented));
        }
    }

    private static MeterProviderBuilder Configure(MeterProviderBuilder metrics, NodeEngines engines) => metrics
        .AddMeter(NodeInstruments.MeterName)
        .AddMeter(s_libraryMeters)
        .AddView(instrument => instrument.Meter switch
        {
            { Name: not NodeInstruments.MeterName } => null,
            var meter when meter != engines.Meter => MetricStreamConfiguration.Drop,
            _ => new() { CardinalityLimit = NodeInstruments.MaxSeriesOf(instrument) },
        })
        .AddPrometheusExporter();

    private static void MapExporter(WebApplication app) =>
        app.MapPrometheusScrapingEndpoint(Path).AddEndpointFilter(async (call, next) =>
            await ((ApiNode)app.Services.GetRequiredService<IApiNode>()).IsOperatorAsync(call.HttpContext)
                ? await next(call)
                : Results.Text("Metrics need a secret, token or certificate with the right operate.\n", statusCode: StatusCodes.Status403Forbidden));
}
