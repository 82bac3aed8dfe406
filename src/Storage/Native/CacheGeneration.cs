using RocksDbSharp;

namespace Quicksilver.Storage.Native;

/// <summary>
/// One generation of the <see cref="ValueCache"/>: a small RocksDB database whose write-ahead log is not synced. Any thread may read and write, but none while it is
/// disposed. Its members throw <see cref="StorageException"/>.
/// </summary>
internal sealed unsafe class CacheGeneration : IDisposable
{
    /// <summary>Values are dropped while nearly all of these wait for a flush. They must hold a burst, such as a scan or a large value.</summary>
    private const int Memtables = 9;

    private const int NoLimit = 1 << 30;

    private readonly IntPtr _handle;
    private readonly IntPtr _family;
    private readonly IntPtr _reading = NativeCall.Api.rocksdb_readoptions_create();
    private readonly IntPtr _writing = NativeCall.Api.rocksdb_writeoptions_create();

    private CacheGeneration(string path, IntPtr handle, IntPtr family)
    {
        (Path, _handle, _family) = (path, handle, family);
        NativeCall.Api.rocksdb_writeoptions_set_no_slowdown(_writing, 1);
    }

    public string Path { get; }

    /// <summary>Of its table files and memtables.</summary>
    public long Bytes => Property("rocksdb.total-sst-files-size") + Property("rocksdb.cur-size-all-mem-tables");

    /// <summary>Opens or creates.</summary>
    public static CacheGeneration Open(string path, IntPtr blockCache, long memtableBytes)
    {
        var api = NativeCall.Api;
        var (options, table) = (api.rocksdb_options_create(), api.rocksdb_block_based_options_create());
        try
        {
            api.rocksdb_block_based_options_set_format_version(table, 6);
            api.rocksdb_block_based_options_set_block_cache(table, blockCache);
            api.rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
            api.rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(table, 1);
            api.rocksdb_block_based_options_set_filter_policy(table, api.rocksdb_filterpolicy_create_bloom_full(10));
            api.rocksdb_options_set_block_based_table_factory(options, table);
            api.rocksdb_options_set_create_if_missing(options, 1);
            api.rocksdb_options_set_keep_log_file_num(options, (UIntPtr)1);
            api.rocksdb_options_set_info_log_level(options, 2);
            api.rocksdb_options_set_manifest_preallocation_size(options, (UIntPtr)(64 << 10));
            api.rocksdb_options_set_compression(options, Compression.Lz4);
            api.rocksdb_options_set_write_buffer_size(options, (UIntPtr)memtableBytes);
            api.rocksdb_options_set_max_write_buffer_number(options, Memtables);
            api.rocksdb_options_set_level0_slowdown_writes_trigger(options, NoLimit);
            api.rocksdb_options_set_level0_stop_writes_trigger(options, NoLimit);

            var families = new IntPtr[1];
            using var name = new NativePaths(path);
            var handle = api.rocksdb_open_column_families(options, name.Pointers[0], 1, ["default"], [options], families, out var error);
            NativeCall.Check(error, $"Cannot open the cache in '{path}'");
            return new(path, handle, families[0]);
        }
        finally
        {
            api.rocksdb_block_based_options_destroy(table);
            api.rocksdb_options_destroy(options);
        }
    }

    public Pinned Get(scoped ReadOnlySpan<byte> key) => Pinned.Get(_handle, _reading, _family, key);

    /// <summary>Does nothing while flushes are behind: a read must not wait for them.</summary>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        fixed (byte* k = key, v = value)
        {
            NativeCall.Api.rocksdb_put_cf(_handle, _writing, _family, k, (UIntPtr)key.Length, v, (UIntPtr)value.Length, out var error);
            if (!NativeCall.IsIncomplete(error))
            {
                NativeCall.Check(error, "Cannot write to the cache");
            }
        }
    }

    /// <summary>Begins to write the memtable to a file, which frees its memory. Does nothing while earlier flushes are behind.</summary>
    public void BeginFlush() => Flush(waits: false);

    private void Flush(bool waits)
    {
        var options = NativeCall.Api.rocksdb_flushoptions_create();
        NativeCall.Api.rocksdb_flushoptions_set_wait(options, waits ? (byte)1 : (byte)0);
        NativeCall.Api.rocksdb_flush_cf(_handle, options, _family, out var error);
        NativeCall.Api.rocksdb_flushoptions_destroy(options);
        if (!NativeCall.IsBusy(error))
        {
            NativeCall.Check(error, "Cannot flush the cache");
        }
    }

    private long Property(string name)
    {
        ulong value = 0;
        _ = NativeCall.Api.rocksdb_property_int_cf(_handle, _family, name, (IntPtr)(&value));
        return (long)value;
    }

    /// <summary>Flushes the memtable first, so that the values also survive a reboot.</summary>
    public void Dispose()
    {
        try
        {
            Flush(waits: true);
        }
        catch (StorageException)
        {
            // The values are fetched again.
        }

        var api = NativeCall.Api;
        api.rocksdb_column_family_handle_destroy(_family);
        api.rocksdb_close(_handle);
        api.rocksdb_readoptions_destroy(_reading);
        api.rocksdb_writeoptions_destroy(_writing);
    }
}
