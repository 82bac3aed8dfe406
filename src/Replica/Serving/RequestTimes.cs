using System.Diagnostics.Metrics;

namespace Quicksilver.Replica;

/// <summary>How long this node takes for what applications ask of it. Safe for concurrent use.</summary>
internal sealed class RequestTimes(Meter meter, TimeProvider time)
{
    /// <summary>From a get that is answered from memory to a write that waits for an election, s.</summary>
    private static readonly double[] Bounds = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    private readonly Histogram<double> _seconds = meter.CreateHistogram<double>(
        "quicksilver.requests.duration", unit: "s",
            description: "Time that the node took for requests of clients, by operation: get, scan, history, commit. Concurrent gets and writes of a client are one request.", tags: null, new() { HistogramBucketBoundaries = Bounds });

    /// <summary>Measures until the result is disposed.</summary>
    public Running Begin(string operation) => _seconds.Enabled ? new(this, operation, time.GetTimestamp()) : default;

    /// <summary>One request; the default is measured by nobody.</summary>
    internal readonly struct Running(RequestTimes times, string operation, long begun) : IDisposable
    {
        public void Dispose() => times?.Record(operation, begun);
    }

    private void Record(string operation, long begun) => _seconds.Record(time.GetElapsedTime(begun).TotalSeconds, new KeyValuePair<string, object?>("operation", operation));
}
