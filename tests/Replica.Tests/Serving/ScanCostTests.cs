using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>Goal: a range lookup is cheap for the node. Method: the bytes that the second of two scans allocates.</summary>
public sealed class ScanCostTests
{
    [Fact]
    public async Task A_scan_of_one_row_allocates_little()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        hub.Apply(hub.Commands.Put(HubStore.Flags, "a", "1"), hub.Commands.Put(HubStore.Flags, "b", "2"));
        await using var node = new PastNode(hub.Store, TimeProvider.System);
        var stop = TestContext.Current.CancellationToken;
        long before = 0;
        for (var round = 0; round < 2; round++)
        {
            before = GC.GetAllocatedBytesForCurrentThread();
            Assert.True((await node.ScanAsync(HubStore.Flags, new(default, default, default, default, 1, default), stop)).Cursor.Length > 0);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2_048);
    }
}
