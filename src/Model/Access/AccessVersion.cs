using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Names one state of the rows of <see cref="AccessRows.Keyspace"/>. The default stands for a node that does not know them.
/// </summary>
/// <param name="Position">At which the rows were so.</param>
/// <param name="Chain">Of the keyspace, so it changes only with the rows; empty if the keyspace does not exist.</param>
[GenerateSerializer, Immutable, Alias("qs.AccessVersion")]
internal readonly record struct AccessVersion(
    [property: Id(0)] ClusterUuid Cluster, [property: Id(1)] LogPosition Position, [property: Id(2)] ChainHash Chain)
{
    /// <summary>True if the revisions of both can be compared.</summary>
    public bool HasHistoryOf(AccessVersion other) => Cluster == other.Cluster && Position.History == other.Position.History;

    public bool HasRowsOf(AccessVersion other) => HasHistoryOf(other) && Chain == other.Chain;
}
