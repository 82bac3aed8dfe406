using System.Collections;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Sends metrics, traces and logs to an OpenTelemetry collector if the standard variables of the environment name one.
/// </summary>
internal static partial class Telemetry
{
    private const string Prefix = "OTEL_";

    private static readonly OtlpSignal s_logs = new("LOGS", Environment.GetEnvironmentVariable);
    private static readonly OtlpSignal s_metrics = new("METRICS", Environment.GetEnvironmentVariable);
    private static readonly OtlpSignal s_traces = new("TRACES", Environment.GetEnvironmentVariable);

    /// <summary>True if spans or log records are exported, which continue the trace that an HTTP request names.</summary>
    public static bool NeedsRequestTraces => s_traces.IsOn || s_logs.IsOn;

    /// <summary>The variables that are set and have no effect, with the reason.</summary>
    public static List<(string Variable, string Why)> FindIgnored() => [.. s_logs.Ignored.Union(s_metrics.Ignored).Union(s_traces.Ignored)];

    [LoggerMessage(1, LogLevel.Warning, "The environment variable {Variable} is ignored: {Why}. Correct it, and restart the node")]
    public static partial void LogIgnored(ILogger logger, string variable, string why);

    private static ResourceBuilder ResourceOf(string instance) => ResourceBuilder.CreateEmpty()
        .AddService("quicksilver", serviceVersion: BuildVersion.Text, serviceInstanceId: instance)
        .AddTelemetrySdk()

        // Last: what the operator says counts.
        .AddEnvironmentVariableDetector();

    // In methods of their own: the runtime loads the exporter where it compiles one that names it, and most nodes do without.

    /// <summary>The spans of a process, whichever of its nodes they are of; null where nobody wants them.</summary>
    public static IDisposable? StartTraces(string instance) => s_traces.IsOn ? ExportTraces(instance) : null;

    private static TracerProvider ExportTraces(string instance) =>
        Sdk.CreateTracerProviderBuilder().SetResourceBuilder(ResourceOf(instance)).AddSource(Traces.SourceName, HttpSpans.SourceName)
            .AddProcessor(_ => new HttpSpans()).AddOtlpExporter(exporter => Configure(exporter, s_traces)).Build();

    public static void AddLogs(ILoggingBuilder logging, string instance)
    {
        if (s_logs.IsOn)
        {
            ExportLogs(logging, instance);
        }
    }

    private static void ExportLogs(ILoggingBuilder logging, string instance) => logging.AddOpenTelemetry(logs =>
    {
        // Otherwise the text of a record is its template.
        logs.IncludeFormattedMessage = true;
        logs.SetResourceBuilder(ResourceOf(instance)).AddOtlpExporter(exporter => Configure(exporter, s_logs));
    });

    /// <param name="configuration">That of the node's host, which has nothing of the environment. Its logs are exported by it, too.</param>
    public static void AddMetrics(MeterProviderBuilder metrics, IConfigurationBuilder configuration, string instance)
    {
        if (s_metrics.IsOn || s_logs.IsOn)
        {
            configuration.AddInMemoryCollection(Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
                .Select(variable => KeyValuePair.Create((string)variable.Key, (string?)variable.Value)).Where(variable => variable.Key.StartsWith(Prefix, StringComparison.Ordinal)));
        }

        if (s_metrics.IsOn)
        {
            ExportMetrics(metrics, instance);
        }
    }

    private static void ExportMetrics(MeterProviderBuilder metrics, string instance) =>
        metrics.SetResourceBuilder(ResourceOf(instance)).AddOtlpExporter(exporter => Configure(exporter, s_metrics));

    private static void Configure(OtlpExporterOptions exporter, OtlpSignal signal)
    {
        // The library appends the path of the signal to the common endpoint only, as the specification says.
        if (signal.Own("ENDPOINT") is { } endpoint)
        {
            exporter.Endpoint = new(endpoint);
        }

        exporter.Headers = signal.Find("HEADERS");
        exporter.Protocol = signal.Find("PROTOCOL")?.ToUpperInvariant() == "HTTP/PROTOBUF" ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc;
        exporter.Compression = signal.Find("COMPRESSION")?.ToUpperInvariant() == "GZIP" ? OtlpExportCompression.GZip : OtlpExportCompression.None;
        exporter.TimeoutMilliseconds = int.Parse(signal.Find("TIMEOUT") ?? "10000", CultureInfo.InvariantCulture);
    }
}
