using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A node that has been part of the cluster.</summary>
/// <param name="Gateway">Where clients and other regions reach it: <c>host:port</c>.</param>
/// <param name="LocalGateway">Where the nodes of its own hub or region reach it.</param>
/// <param name="Version">Only the node itself raises it. Of two entries with the same version, the retired one is the newer.</param>
/// <param name="IsRetired">True if an operator has said that the node is gone for good.</param>
[GenerateSerializer, Immutable, Alias("qs.RosterEntry")]
internal sealed record RosterEntry(
    [property: Id(0)] NodeId Node,
    [property: Id(1)] RegionName Region,
    [property: Id(2)] NodeRole Role,
    [property: Id(3)] string Gateway,
    [property: Id(4)] string LocalGateway,
    [property: Id(5)] long Version,
    [property: Id(6)] bool IsRetired)
{
    /// <summary>Stands for both gateways. It is not an address.</summary>
    public const string NoAddress = "-";

    /// <summary>Why a node without an address is missing, and what helps. It follows the node's name, and is not stored.</summary>
    [Id(7)] public string? Absence { get; init; }

    /// <summary>
    /// False if the hub knows the node only from its admission or from a backup. Invariant: a restored hub gets no address from its backup,
    /// so neither a trial restore nor a tool that is used on it can reach the nodes of the running cluster.
    /// </summary>
    public bool HasAddress => Gateway != NoAddress;

    /// <summary>True if it is a problem when this node is missing. Of hub members, the Raft membership says that.</summary>
    public bool IsExpected => Role == NodeRole.Replica && !IsRetired;

    /// <summary>
    /// Compares two entries of one node. It is a total order, so that all rosters agree also on two entries of one version, which a node writes if it comes
    /// back without its disk.
    /// </summary>
    public bool IsNewerThan(RosterEntry other) => CompareState(other) is var order and not 0
        ? order > 0
        : this != other && string.CompareOrdinal(ToString(), other.ToString()) > 0;

    /// <summary>Compares two entries of one node, apart from their addresses.</summary>
    public int CompareState(RosterEntry other) => (Version, IsRetired).CompareTo((other.Version, other.IsRetired));

    public RosterEntry WithoutAddress() => this with { Gateway = NoAddress, LocalGateway = NoAddress };

    /// <summary>
    /// The newer of two entries of one node. It keeps a known address, so that it reaches the node, which can correct it.
    /// </summary>
    public RosterEntry MergedWith(RosterEntry other)
    {
        var (newer, older) = IsNewerThan(other) ? (this, other) : (other, this);
        return older.HasAddress && !newer.HasAddress ? older with { Version = newer.Version, IsRetired = newer.IsRetired } : newer;
    }
}

/// <summary>The nodes that the node behind the gateway knows of: those of its own hub or region, and all below (key: 0).</summary>
[Alias("qs.IRoster")]
internal interface IRosterGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>Grain type, by which a node's manifest says whether its build has this grain.</summary>
    const string Type = "qs.roster";

    /// <summary>All entries, the retired ones included. A name can occur twice, with two gateways: the newer entry counts.</summary>
    [Alias("List"), AlwaysInterleave]
    ValueTask<RosterEntry[]> List();

    /// <summary>
    /// Merges entries into the node's roster, durably, and returns what it knows better of their nodes and regions. Throws if they are of another cluster.
    /// </summary>
    [Alias("Exchange"), AlwaysInterleave]
    Task<RosterEntry[]> Exchange(ClusterUuid cluster, RosterEntry[] entries);
}
