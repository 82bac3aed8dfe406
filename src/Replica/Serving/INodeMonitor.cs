using Quicksilver.Client;
using Quicksilver.Cluster;

namespace Quicksilver.Replica;

/// <summary>Figures of a node over the last minutes.</summary>
internal interface INodeRecorder
{
    NodeTrend Trend { get; }
}

/// <summary>What of a node only its host can tell.</summary>
internal interface INodeMonitor
{
    NodeStatus Status { get; }

    /// <summary>Why the node should get no traffic, or null. Never that the hub cannot be reached. Cheap.</summary>
    string? NotReady { get; }

    /// <summary>
    /// Why a client that has other gateways should use one of them, or null: as <see cref="NotReady"/>, or that this hub member has no leader, or this
    /// replica is paused. Load balancers are not told these two, because they would stop all reads of a hub without a majority, or of a paused region.
    /// </summary>
    string? NotPreferred => NotReady;
}
