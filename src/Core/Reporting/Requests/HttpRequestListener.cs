using System.Diagnostics.Metrics;

namespace Quicksilver.Core;

/// <summary>Starts and ends the HTTP requests of a host, as the metrics of ASP.NET Core record them.</summary>
internal sealed class HttpRequestListener(RequestCounter counter, AsyncLocal<OpenRequest?> current)
{
    private const string Active = "http.server.active_requests";
    private const string Upgraded = "kestrel.upgraded_connections";
    private const string Ended = "http.server.request.duration";

    /// <summary>The status that ASP.NET Core records if the caller has given up.</summary>
    private const int ClientClosedRequest = 499;

    public static IDisposable Start(IMeterFactory? meters, RequestCounter counter, AsyncLocal<OpenRequest?> current)
    {
        var requests = new HttpRequestListener(counter, current);
        var metrics = new MeterListener();
        metrics.InstrumentPublished = (instrument, listener) =>
        {
            // A process may have several hosts.
            if (instrument.Name is Active or Upgraded or Ended
                && instrument.Meter.Name.StartsWith("Microsoft.AspNetCore.", StringComparison.Ordinal)
                && instrument.Meter.Scope == meters)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        metrics.SetMeasurementEventCallback<long>(requests.OnAdded);
        metrics.SetMeasurementEventCallback<double>(requests.OnEnded);
        metrics.Start();
        return metrics;
    }

    private void OnAdded(Instrument instrument, long added, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        if (instrument.Name == Upgraded)
        {
            OnUpgraded();
        }
        else if (added > 0)
        {
            OnStarted(tags);
        }
        else if (current.Value is { } ended)
        {
            // No duration follows if the endpoint has turned its metrics off.
            OpenRequests.Remove(ended);
        }
    }

    private void OnStarted(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        // The host adds an active request in the execution context in which that request then runs.
        var request = current.Value = counter.Begin();

        // ASP.NET Core has replaced a method that it does not know with "_OTHER", so a caller cannot invent a name.
        request.Method = Find(tags, "http.request.method") as string ?? "";
        if (request.Method == "CONNECT")
        {
            // This is a WebSocket over HTTP/2, for which Kestrel records no upgrade.
            request.MarkLongLived();
        }
    }

    /// <summary>The caller of a WebSocket has its answer when the socket opens, however long it then stays open.</summary>
    private void OnUpgraded()
    {
        if (current.Value is { } request)
        {
            counter.End(request, RequestOutcome.Answered);
            request.Operation = null;
        }
    }

    private void OnEnded(Instrument instrument, double seconds, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        if (current.Value is not { } request)
        {
            return;
        }

        counter.End(request, Find(tags, "http.response.status_code") switch
        {
            _ when request.Outcome != RequestOutcome.Answered => request.Outcome,
            ClientClosedRequest when request.IsLongLived => RequestOutcome.Answered,
            >= ClientClosedRequest => RequestOutcome.Failed,
            >= 400 => RequestOutcome.ClientError,

            // An exception has cut the response short, or has led to an error page.
            _ when Find(tags, "error.type") is string error =>
                error.EndsWith("CanceledException", StringComparison.Ordinal) ? request.OutcomeIfCancelled : RequestOutcome.Failed,

            // 304 says that the caller has the answer already.
            >= 300 and not 304 => RequestOutcome.Redirected,
            _ => RequestOutcome.Answered,
        });
    }

    private static object? Find(ReadOnlySpan<KeyValuePair<string, object?>> tags, string wanted)
    {
        foreach (var (name, value) in tags)
        {
            if (name == wanted)
            {
                return value;
            }
        }

        return null;
    }
}
