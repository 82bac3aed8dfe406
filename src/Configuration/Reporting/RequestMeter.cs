using System.Diagnostics.Metrics;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>
/// Counts the requests of one ASP.NET Core host from its own metric, without a middleware. A status of 500 or more is a failure. While
/// nothing listens, the host does not measure.
/// </summary>
internal sealed class RequestMeter : IDisposable
{
    private readonly MeterListener _listener = new();

    /// <param name="meters">Of the host. A process may have several hosts.</param>
    public RequestMeter(IMeterFactory meters, TimeProvider time)
    {
        var window = Window = new(time);
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument is { Name: "http.server.request.duration", Meter.Name: "Microsoft.AspNetCore.Hosting" } && instrument.Meter.Scope == meters)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<double>((_, _, tags, _) => window.Count(HasFailed(tags)));
        _listener.Start();
    }

    public RequestWindow Window { get; }

    private static bool HasFailed(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        foreach (var (name, value) in tags)
        {
            if (name == "http.response.status_code")
            {
                return value is >= 500;
            }
        }

        return false;
    }

    public void Dispose() => _listener.Dispose();
}
