namespace Quicksilver.Storage.Native;

/// <summary>
/// The write-ahead log is freed only by further writes, so a node that has stopped for lack of space keeps up to 128 MiB of it. In a
/// region, whose disks may be small, it takes an eighth of the disk at most, and each memtable a quarter of that. A hub member needs
/// space for deletes after the last flush, so its log takes at most half of what it keeps free by default.
/// </summary>
internal static class MemtableSize
{
    /// <summary>The default of <see cref="Database"/> for one of the four memtables that the write-ahead log has space for.</summary>
    private const long LargestBytes = 32L << 20;

    /// <summary>The disk is this many times as large as a memtable.</summary>
    private const long RegionShare = 32, HubShare = 160;

    private const long MinBytes = 1L << 20, DataBytes = 8L << 20;

    /// <param name="families">The options of each <see cref="ColumnFamily"/>.</param>
    /// <param name="database">Its path.</param>
    public static void Limit(IntPtr options, IntPtr[] families, string database, NodeStoreOptions node)
    {
        var share = node.HasRaftLog ? HubShare : RegionShare;
        if ((node.Region is null && !node.HasRaftLog)
            || DiskSpace.TotalOf(Path.GetDirectoryName(database)!) / share is not (< LargestBytes and var fitting))
        {
            return;
        }

        var bytes = Math.Max(fitting, MinBytes);
        NativeCall.Api.rocksdb_options_set_max_total_wal_size(options, (ulong)(4 * bytes));
        NativeCall.Api.rocksdb_options_set_write_buffer_size(families[(int)ColumnFamily.Log], (UIntPtr)bytes);
        NativeCall.Api.rocksdb_options_set_write_buffer_size(families[(int)ColumnFamily.Data], (UIntPtr)Math.Min(bytes, DataBytes));
    }
}
