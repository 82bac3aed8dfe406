using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(Quicksilver.Scenarios.Tests.LongestFirst))]

namespace Quicksilver.Scenarios.Tests;

/// <summary>The tests of a collection run one after the other: a long one that started last would end long after all others.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    /// <summary>Classes that are a collection of their own, and take longest.</summary>
    private static readonly Type[] s_long =
        [typeof(Table.NodeTableTests), typeof(AccessTests), typeof(EmbeddedReplicaTests)];

    /// <summary>Collections with a definition, then the long classes, then all others; each group in a random order.</summary>
    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
    [
        .. DefaultTestCollectionOrderer.Instance.OrderTestCollections(testCollections)
            .OrderBy(collection => collection.TestCollectionClassName is null)
            .ThenBy(collection => !Array.Exists(s_long, type => collection.TestCollectionDisplayName.Contains(type.FullName!, StringComparison.Ordinal))),
    ];
}
