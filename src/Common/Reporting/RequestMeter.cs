using System.Diagnostics.Metrics;
using System.Diagnostics.Tracing;

namespace Quicksilver.Model;

/// <summary>
/// Counts the requests of one host, and those that fail, from what the host already measures. While nothing listens, ASP.NET Core and
/// gRPC do not measure.
/// </summary>
internal sealed class RequestMeter : IDisposable
{
    private readonly MeterListener _requests = new();
    private readonly GrpcFailures _grpc = new();
    private readonly ReportingHost _host;

    public RequestMeter(ReportingHost host, TimeProvider time)
    {
        var window = _grpc.Window = Window = new(time);
        _host = host;
        _host.GrainCallEnded += window.Count;
        _requests.InstrumentPublished = (instrument, listener) =>
        {
            // A process may have several hosts.
            if (instrument is { Name: "http.server.request.duration" or "http.server.active_requests", Meter.Name: "Microsoft.AspNetCore.Hosting" }
                && instrument.Meter.Scope == host.Meters)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _requests.SetMeasurementEventCallback<double>((_, _, tags, _) => Count(tags));

        // The host adds an active request in the execution context in which that request then runs.
        _requests.SetMeasurementEventCallback<long>((_, added, _, _) => _grpc.IsOwnRequest.Value = added > 0);
        _requests.Start();
    }

    public RequestWindow Window { get; }

    private void Count(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        var hasFailed = false;
        foreach (var (name, value) in tags)
        {
            if (name == "http.route" && value is string route && IsProbe(route.AsSpan().Trim('/')))
            {
                return;
            }

            hasFailed |= name == "http.response.status_code" && value is >= 500;
        }

        Window.Count(hasFailed);
    }

    /// <summary>Probes would hide the failures of a few real requests, and they fail while an instance starts.</summary>
    private static bool IsProbe(ReadOnlySpan<char> route) =>
        (route.IndexOf('/') is >= 0 and var end ? route[..end] : route) is "health" or "healthz" or "alive" or "livez" or "readyz" or "metrics";

    public void Dispose()
    {
        _host.GrainCallEnded -= Window.Count;
        _requests.Dispose();
        _grpc.Dispose();
    }

    /// <summary>A gRPC call that fails has the HTTP status 200, so the metric counts it as a request, and this as a failure.</summary>
    private sealed class GrpcFailures : EventListener
    {
        public RequestWindow? Window { get; set; }

        /// <summary>True during a request of this host. The events come from all hosts of the process.</summary>
        public AsyncLocal<bool> IsOwnRequest { get; } = new();

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "Grpc.AspNetCore.Server")
            {
                EnableEvents(eventSource, EventLevel.Error);
            }
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            // Unknown, DeadlineExceeded, Unimplemented, Internal, Unavailable and DataLoss: the errors of a server in OpenTelemetry.
            if (eventData is { EventName: "CallFailed", Payload: [int and (2 or 4 or (>= 12 and <= 15))] } && IsOwnRequest.Value)
            {
                Window?.CountFailure();
            }
        }
    }
}
