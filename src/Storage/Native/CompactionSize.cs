namespace Quicksilver.Storage.Native;

/// <summary>
/// A compaction writes its output before it deletes its input. RocksDB lets one take 1.6 GiB, which fills a small disk that is only half full. So in a
/// region, whose disks may be sized for a share of the data, a compaction takes about a sixteenth of the disk at most.
/// </summary>
internal static class CompactionSize
{
    /// <summary>RocksDB's defaults.</summary>
    public const long DefaultBytes = 25 * FileBytes;
    private const long FileBytes = 64L << 20;

    /// <summary>Table files of the level below level 0, where the disk is large. Those of each further level have twice the size.</summary>
    private const long BaseFileBytes = 8L << 20;

    /// <summary>Four memtables, which start a compaction.</summary>
    private const long MinBytes = 32L << 20;

    /// <summary>About the most that one compaction of a database at this path should read.</summary>
    public static long Of(string database, NodeStoreOptions node) =>
        node.Region is not null && DiskSpace.TotalOf(Path.GetDirectoryName(database)!) is { } disk
            ? Math.Clamp(disk / 16, MinBytes, DefaultBytes)
            : DefaultBytes;

    public static void Limit(IntPtr options, long bytes)
    {
        NativeCall.Api.rocksdb_options_set_max_compaction_bytes(options, (ulong)bytes);
        NativeCall.Api.rocksdb_options_set_target_file_size_base(options, (ulong)(bytes < DefaultBytes ? Math.Min(bytes / 8, FileBytes) : BaseFileBytes));
        NativeCall.Api.rocksdb_options_set_target_file_size_multiplier(options, bytes < DefaultBytes ? 1 : 2);

        // Level 0 is merged with all of this level at once, so it is about as large as level 0. RocksDB's default is for memtables of 64 MiB.
        NativeCall.Api.rocksdb_options_set_max_bytes_for_level_base(options, MinBytes);
    }
}
