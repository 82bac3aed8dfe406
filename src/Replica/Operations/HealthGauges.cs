using System.Diagnostics.Metrics;
using Quicksilver.Client;
using Quicksilver.Cluster;

namespace Quicksilver.Replica;

/// <summary>Gives the alerts what <c>qs status</c> finds out about a node.</summary>
internal static class HealthGauges
{
    public static void AddTo(Meter meter, NodeMonitor monitor, TimeProvider time)
    {
        Measurement<double> Measure(AccessEnd access) => new(
            (access.End - time.GetUtcNow()).TotalSeconds, new("caller", access.Caller), new("cause", access.IsOfCertificate ? "certificate" : "rights"));

        meter.CreateObservableGauge(
            "quicksilver.degraded", () => WriteReach.Misses(monitor.Status, []) ? 1 : 0,
            description: "1 if writes do not reach or pass this node, although nobody has paused it. Then qs status exits with 6.");
        meter.CreateObservableGauge(
            "quicksilver.access.expires", () => monitor.AccessEnds.Select(Measure), unit: "s",
            description: "Time until a caller loses its access, by caller and cause (certificate or rights); only the first ten of each cause within 14 days.");
    }
}
