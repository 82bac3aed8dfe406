using RocksDbSharp;

namespace Quicksilver.Storage.Native;

/// <summary>The options of each column family: for a database, and for the table files that are written aside.</summary>
internal static class FamilyOptions
{
    private const int Levels = 7;

    /// <summary>Deleted ranges (prefixes, keyspaces, truncated logs of keyspaces) after which a memtable is written out.</summary>
    private const int MaxMemtableRanges = 1_000;

    /// <summary>More than there ever is, files or bytes: compactions that are behind must not hold up votes.</summary>
    private const int NoLimit = 1 << 30;
    private static readonly UIntPtr s_noByteLimit = UIntPtr.MaxValue >> 4;

    // Of include/rocksdb/table.h: PinningTier::kAll and IndexType::kTwoLevelIndexSearch.
    private const int PinnedAlways = 3;
    private const int TwoLevelIndex = 2;

    /// <param name="cache">For uncompressed blocks, indexes and filters; zero where nothing is read.</param>
    /// <param name="pinsIndexes">Indexes and filters stay in the cache: see <see cref="Database.MaxPinned"/>.</param>
    public static IntPtr Create(ColumnFamily family, IntPtr cache, bool pinsIndexes, List<Action> release)
    {
        var api = NativeCall.Api;
        var options = api.rocksdb_options_create();
        release.Add(() => api.rocksdb_options_destroy(options));
        var table = api.rocksdb_block_based_options_create();
        release.Add(() => api.rocksdb_block_based_options_destroy(table));

        api.rocksdb_block_based_options_set_format_version(table, 6);
        if (cache != IntPtr.Zero)
        {
            api.rocksdb_block_based_options_set_block_cache(table, cache);
        }

        // In the cache, which bounds them. Pinned they cost a get nothing; looked up there each time a quarter more, in parts half more.
        api.rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
        if (pinsIndexes)
        {
            api.rocksdb_block_based_options_set_unpartitioned_pinning_tier(table, PinnedAlways);
        }
        else
        {
            api.rocksdb_block_based_options_set_index_type(table, TwoLevelIndex);
            api.rocksdb_block_based_options_set_partition_filters(table, 1);
            api.rocksdb_block_based_options_set_pin_top_level_index_and_filter(table, 1);
        }

        api.rocksdb_block_based_options_set_block_size(table, (UIntPtr)(16 << 10));

        SetCompaction(options, family, release);
        BlobFiles.Configure(options, family, cache);

        // A small memtable keeps the skip list of `data` inside the processor's cache: measured a fifth of the write rate.
        api.rocksdb_options_set_write_buffer_size(options, (UIntPtr)(family is ColumnFamily.Log or ColumnFamily.Raft ? Database.LargeMemtableBytes : 8 << 20));
        api.rocksdb_options_set_max_write_buffer_number(options, Database.MaxMemtables);
        api.rocksdb_options_set_level0_slowdown_writes_trigger(options, NoLimit);
        api.rocksdb_options_set_level0_stop_writes_trigger(options, NoLimit);
        api.rocksdb_options_set_soft_pending_compaction_bytes_limit(options, s_noByteLimit);
        api.rocksdb_options_set_hard_pending_compaction_bytes_limit(options, s_noByteLimit);
        if (family is ColumnFamily.Data or ColumnFamily.KeyspaceLog or ColumnFamily.Default)
        {
            // Every read looks through the ranges of the memtable, and each new one has them sorted again. In tables they are cheap.
            api.rocksdb_options_set_memtable_max_range_deletions(options, MaxMemtableRanges);
        }

        if (family == ColumnFamily.Data)
        {
            api.rocksdb_block_based_options_set_data_block_index_type(table, 1);

            // The hash leads to a run of so many keys. With the default of 16 a get is a tenth slower; with 1 blocks are a tenth larger for 3 %.
            api.rocksdb_block_based_options_set_block_restart_interval(table, 4);
            api.rocksdb_block_based_options_set_data_block_hash_ratio(table, 0.75);
            api.rocksdb_block_based_options_set_filter_policy(table, api.rocksdb_filterpolicy_create_bloom_full(10));
        }

        api.rocksdb_options_set_block_based_table_factory(options, table);
        return options;
    }

    private static void SetCompaction(IntPtr options, ColumnFamily family, List<Action> release)
    {
        var api = NativeCall.Api;
        switch (family)
        {
            case ColumnFamily.Raft:
                // Entries are deleted soon after they reach a table file, if they ever do: to compress or to merge them is work for
                // nothing (a quarter of the processor at full rate). SpaceReclaimer deletes files below the floor; this limit is the last resort.
                api.rocksdb_options_set_compression(options, Compression.No);
                api.rocksdb_options_set_compaction_style(options, Compaction.Fifo);
                var fifo = api.rocksdb_fifo_compaction_options_create();
                release.Add(() => api.rocksdb_fifo_compaction_options_destroy(fifo));
                api.rocksdb_fifo_compaction_options_set_max_table_files_size(fifo, RaftLogStore.MaxTableBytes);
                api.rocksdb_options_set_fifo_compaction_options(options, fifo);
                api.rocksdb_options_set_compaction_filter(options, RaftFloorFilter.Handle);

                // By default files also go at an age of 30 days, needed or not: a hub that rests never cuts its log.
                api.rocksdb_options_set_ttl(options, 0);
                break;
            case ColumnFamily.Log or ColumnFamily.KeyspaceLog:
                // Rows of `log` come in order: a table file is moved down as it is, and not written again. So do those of `keyspaceLog` while
                // one keyspace is busy. With several, files overlap and are merged: measured 2 bytes written for each one flushed, which are 3
                // for a row. Compaction by levels writes as much and takes twice the room.
                api.rocksdb_options_set_compression(options, Compression.Zstd);
                api.rocksdb_options_set_compaction_style(options, Compaction.Universal);
                var universal = api.rocksdb_universal_compaction_options_create();
                release.Add(() => api.rocksdb_universal_compaction_options_destroy(universal));
                api.rocksdb_universal_compaction_options_set_allow_trivial_move(universal, 1);
                api.rocksdb_options_set_universal_compaction_options(options, universal);

                // Nor for its age: the default is to write all of it again every 30 days. Here the two options mean the same.
                api.rocksdb_options_set_ttl(options, 0);
                api.rocksdb_options_set_periodic_compaction_seconds(options, 0);
                break;
            default:
                // What is written over soon is compressed fast, the rest well.
                api.rocksdb_options_set_num_levels(options, Levels);
                var fastLevels = family == ColumnFamily.Data ? 3 : 2;
                Compression[] compression = [.. Enumerable.Range(0, Levels).Select(level => level < fastLevels ? Compression.Lz4 : Compression.Zstd)];
                api.rocksdb_options_set_compression_per_level(options, compression, (UIntPtr)Levels);
                break;
        }
    }
}
