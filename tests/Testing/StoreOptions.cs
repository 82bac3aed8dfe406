using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Testing;

/// <summary>
/// Options of stores in tests, with little in memory. A store of a node clears room for 20,000 rows and 64 MiB of blocks when it opens; for
/// tests, which open thousands, that was a quarter of all their work.
/// </summary>
public static class StoreOptions
{
    /// <summary>Few rows, so that some also have to leave the memory, and the least that a cache of blocks may have.</summary>
    internal static NodeStoreOptions For(NodeId node) => new() { Node = node, HotRows = 200, BlockCacheBytes = 8L << 20 };

    /// <summary>With a disk whose free space the test sets.</summary>
    internal static NodeStoreOptions For(NodeId node, Func<long> freeBytes) => For(node) with { FreeBytes = freeBytes };
}
