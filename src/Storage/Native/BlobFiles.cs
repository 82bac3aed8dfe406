using RocksDbSharp;

namespace Quicksilver.Storage.Native;

/// <summary>Large rows are in files of their own, which compactions do not rewrite (docs/internals/design/disk-space.md).</summary>
internal static class BlobFiles
{
    /// <summary>Smallest row in a blob file: the shortest part of a large value.</summary>
    public const int MinRowBytes = 64 << 10;

    /// <summary>Twice a memtable. Garbage collection selects a number of files, so they must be of similar size.</summary>
    public const int FileBytes = 16 << 20;

    /// <summary>The column families that have blob files.</summary>
    public static ReadOnlySpan<ColumnFamily> Families => [ColumnFamily.Data, ColumnFamily.Default];

    /// <param name="cache">The block cache; zero if nothing is read.</param>
    public static void Configure(IntPtr options, ColumnFamily family, IntPtr cache)
    {
        if (family is not (ColumnFamily.Data or ColumnFamily.Default))
        {
            return;
        }

        // Garbage collection stays off: in every compaction it would write each value almost twice more.
        var api = NativeCall.Api;
        api.rocksdb_options_set_enable_blob_files(options, 1);
        api.rocksdb_options_set_min_blob_size(options, MinRowBytes);
        api.rocksdb_options_set_blob_file_size(options, FileBytes);
        api.rocksdb_options_set_blob_compression_type(options, (int)Compression.Lz4);
        if (cache != IntPtr.Zero)
        {
            api.rocksdb_options_set_blob_cache(options, cache);
        }
    }

    /// <summary>Table files and blob files, including those that only an open iterator still needs.</summary>
    public static long FileBytesOf(this Database database, ColumnFamily family) =>
        (long)(database.Property(family, "rocksdb.total-sst-files-size") + database.Property(family, "rocksdb.total-blob-file-size"));

    /// <summary>Of the blob files in use. Garbage is counted only when a compaction drops the reference to it.</summary>
    public static (long Files, long Bytes, long GarbageBytes) Blobs(this Database database, ColumnFamily family) => (
        (long)database.Property(family, "rocksdb.num-blob-files"),
        (long)database.Property(family, "rocksdb.live-blob-file-size"),
        (long)database.Property(family, "rocksdb.live-blob-file-garbage-size"));
}
