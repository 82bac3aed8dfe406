using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: the parts of a node fit its container together, or it says so. Method: the arithmetic; what it is worth is measured by MemoryLimitTests.</summary>
public sealed class MemoryPlanTests
{
    private const long MiB = 1L << 20;

    private static NodeSettings Node(long cache) => new()
    {
        Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-0"), Region = RegionName.Parse("hub"), DataDirectory = "data", BlockCacheBytes = cache,
    };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(64)]
    public void Heap_gets_what_the_rest_of_a_node_leaves(long gibibytes)
    {
        var total = gibibytes << 30;
        var plan = MemoryPlan.Divide(total, [Node(total / 8)]);
        Assert.False(plan.IsTight);
        Assert.InRange(plan.HeapBytes + plan.NativeBytes, total * 7 / 8, total);
        Assert.InRange(plan.HeapBytes, total / 2, total * 3 / 4);
    }

    [Fact]
    public void What_does_not_fit_is_tight()
    {
        // The container, the cache, the heap that somebody has set, and three nodes in one process.
        Assert.True(MemoryPlan.Divide(512 * MiB, [Node(64 * MiB)]).IsTight);
        Assert.True(MemoryPlan.Divide(1024 * MiB, [Node(512 * MiB)]).IsTight);
        Assert.True(MemoryPlan.Divide(1024 * MiB, [Node(128 * MiB)], heapBytes: 768 * MiB).IsTight);
        Assert.False(MemoryPlan.Divide(1024 * MiB, [Node(128 * MiB)], heapBytes: 512 * MiB).IsTight);
        Assert.True(MemoryPlan.Divide(1024 * MiB, [Node(64 * MiB), Node(64 * MiB), Node(64 * MiB)]).IsTight);
    }
}
