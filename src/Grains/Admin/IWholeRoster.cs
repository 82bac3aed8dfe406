using Quicksilver.Cluster;

namespace Quicksilver.Grains;

/// <summary>Finds the nodes of all regions, for a backup.</summary>
internal interface IWholeRoster
{
    /// <summary>A name can occur twice. A replica that cannot reach the hub returns only the nodes that it knows itself.</summary>
    Task<IReadOnlyList<RosterEntry>> ListAsync();
}
