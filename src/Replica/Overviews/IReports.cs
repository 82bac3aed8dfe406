using Quicksilver.Cluster;

namespace Quicksilver.Replica;

/// <summary>How a node takes part in telling of its cluster to the one above.</summary>
internal interface IReports
{
    /// <summary>
    /// Sends a report to the cluster that this node pulls from, and returns its answer. Null where the node pulls from its own region or from nobody,
    /// and where there was no answer. Costs nothing where it cannot be sent.
    /// </summary>
    /// <param name="regions">The own region first, then those below it; null to ask only whether a report is wanted.</param>
    ValueTask<ReportAnswer?> SendAsync(RegionOverview[]? regions);
}
