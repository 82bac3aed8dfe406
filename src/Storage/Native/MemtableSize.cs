namespace Quicksilver.Storage.Native;

/// <summary>
/// The write-ahead log is freed only by further writes, so a node that has stopped for lack of space keeps up to 128 MiB of it. In a
/// region, whose disks may be small, it takes an eighth of the disk at most, and each memtable a quarter of that.
/// </summary>
internal static class MemtableSize
{
    /// <summary>From this size on, the defaults of <see cref="Database"/> are within these shares.</summary>
    private const long LargeDiskBytes = 1L << 30;

    private const long MinBytes = 1L << 20, DataBytes = 8L << 20;

    /// <param name="families">The options of each <see cref="ColumnFamily"/>.</param>
    /// <param name="database">Its path.</param>
    public static void Limit(IntPtr options, IntPtr[] families, string database, NodeStoreOptions node)
    {
        if (node.Region is null || DiskSpace.TotalOf(Path.GetDirectoryName(database)!) is not (< LargeDiskBytes and var disk))
        {
            return;
        }

        var bytes = Math.Max(disk / 32, MinBytes);
        NativeCall.Api.rocksdb_options_set_max_total_wal_size(options, (ulong)(4 * bytes));
        NativeCall.Api.rocksdb_options_set_write_buffer_size(families[(int)ColumnFamily.Log], (UIntPtr)bytes);
        NativeCall.Api.rocksdb_options_set_write_buffer_size(families[(int)ColumnFamily.Data], (UIntPtr)Math.Min(bytes, DataBytes));
    }
}
