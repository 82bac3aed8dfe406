using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>What the readers of one ring report at the nodes of one region. All ages are as of the region's survey.</summary>
/// <param name="Keyspace">The ring that they read, such as <c>routes.ring1</c>.</param>
/// <remarks>The ids 1 to 4 are retired.</remarks>
[GenerateSerializer, Immutable, Alias("qs.ReaderCount")]
internal sealed record ReaderCount([property: Id(0)] KeyspaceName Keyspace, [property: Id(5)] ApplicationReaders[] Applications);

/// <summary>The readers of all rings at the nodes of one hub or region.</summary>
/// <param name="CollectedFor">The shortest time for which one of its nodes has taken reports. A restart loses them.</param>
/// <param name="IsComplete">False if a node did not answer, or had no room for a reader.</param>
[GenerateSerializer, Immutable, Alias("qs.ReaderSummary")]
internal sealed record ReaderSummary(
    [property: Id(0)] ReaderCount[] Rings,
    [property: Id(1)] TimeSpan CollectedFor,
    [property: Id(2)] bool IsComplete)
{
    // The id 3 is retired.

    /// <summary>The requests of the readers of rings and of stable copies.</summary>
    [Id(4)]
    public ApplicationOperations[]? Operations { get; init; }
}
