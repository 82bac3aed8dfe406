using RocksDbSharp;

namespace Quicksilver.Storage.Native;

/// <summary>
/// The functions of RocksDB's C API that we call. The importer of the binding implements this class.
/// The binding's own class has all of RocksDB's functions, and implementing those takes five times as long, at every start.
/// Invariant: each method has the name and the parameter types of one of <see cref="RocksDbSharp.Native"/>.
/// </summary>
internal abstract unsafe class RocksDbApi
{
    /// <summary>The importer looks for a public one.</summary>
    public RocksDbApi()
    {
    }

    public abstract void rocksdb_approximate_sizes_cf(
        IntPtr db, IntPtr column_family, int num_ranges, IntPtr range_start_key, IntPtr range_start_key_len, IntPtr range_limit_key,
        IntPtr range_limit_key_len, IntPtr sizes, out IntPtr errptr);
    public abstract void rocksdb_batched_multi_get_cf_slice(
        IntPtr db, IntPtr options, IntPtr column_family, UIntPtr num_keys, IntPtr keys_list, IntPtr values, IntPtr[] errs,
        byte sorted_input);
    public abstract IntPtr rocksdb_block_based_options_create();
    public abstract void rocksdb_block_based_options_destroy(IntPtr options);
    public abstract void rocksdb_block_based_options_set_block_cache(IntPtr options, IntPtr block_cache);
    public abstract void rocksdb_block_based_options_set_block_restart_interval(IntPtr opt, int v);
    public abstract void rocksdb_block_based_options_set_block_size(IntPtr opt, UIntPtr v);
    public abstract void rocksdb_block_based_options_set_cache_index_and_filter_blocks(IntPtr opt, byte v);
    public abstract void rocksdb_block_based_options_set_data_block_hash_ratio(IntPtr options, double v);
    public abstract void rocksdb_block_based_options_set_data_block_index_type(IntPtr opt, int v);
    public abstract void rocksdb_block_based_options_set_filter_policy(IntPtr options, IntPtr filter_policy);
    public abstract void rocksdb_block_based_options_set_format_version(IntPtr opt, int v);
    public abstract void rocksdb_block_based_options_set_index_type(IntPtr opt, int v);
    public abstract void rocksdb_block_based_options_set_partition_filters(IntPtr opt, byte v);
    public abstract void rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(IntPtr opt, byte v);
    public abstract void rocksdb_block_based_options_set_pin_top_level_index_and_filter(IntPtr opt, byte v);
    public abstract void rocksdb_block_based_options_set_unpartitioned_pinning_tier(IntPtr options, int v);
    public abstract IntPtr rocksdb_cache_create_hyper_clock(UIntPtr capacity, UIntPtr estimated_entry_charge);
    public abstract void rocksdb_cache_destroy(IntPtr cache);
    public abstract UIntPtr rocksdb_cache_get_usage(IntPtr cache);
    public abstract void rocksdb_cancel_all_background_work(IntPtr db, byte wait);
    public abstract void rocksdb_checkpoint_create(IntPtr checkpoint, IntPtr checkpoint_dir, ulong log_size_for_flush, out IntPtr errptr);
    public abstract IntPtr rocksdb_checkpoint_object_create(IntPtr db, out IntPtr errptr);
    public abstract void rocksdb_checkpoint_object_destroy(IntPtr checkpoint);
    public abstract void rocksdb_close(IntPtr db);
    public abstract void rocksdb_column_family_handle_destroy(IntPtr column_family_handle);
    public abstract uint rocksdb_column_family_handle_get_id(IntPtr handle);
    public abstract void rocksdb_compact_files_cf(
        IntPtr db, IntPtr column_family, IntPtr options, string[] input_file_names, UIntPtr num_input_file_names, int output_level,
        int output_path_id, IntPtr output_file_names, IntPtr num_output_file_names, IntPtr compaction_job_info, out IntPtr errptr);
    public abstract void rocksdb_compact_range_cf_opt(
        IntPtr db, IntPtr column_family, IntPtr opt, IntPtr start_key, UIntPtr start_key_len, IntPtr limit_key, UIntPtr limit_key_len);
    public abstract IntPtr rocksdb_compaction_options_create();
    public abstract void rocksdb_compaction_options_destroy(IntPtr compaction_options);
    public abstract IntPtr rocksdb_compactionfilter_create(IntPtr state, IntPtr destructor, IntPtr filter, IntPtr name);
    public abstract IntPtr rocksdb_compactoptions_create();
    public abstract void rocksdb_compactoptions_destroy(IntPtr compactoptions);
    public abstract void rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(IntPtr opt, double v);
    public abstract void rocksdb_compactoptions_set_blob_garbage_collection_policy(IntPtr opt, int v);
    public abstract void rocksdb_compactoptions_set_bottommost_level_compaction(IntPtr compactoptions, byte bottommost_level_compaction);
    public abstract void rocksdb_compactoptions_set_exclusive_manual_compaction(IntPtr compactoptions, byte exclusive_manual_compaction);
    public abstract void rocksdb_continue_background_work(IntPtr db, out IntPtr errptr);
    public abstract IntPtr rocksdb_create_iterator_cf(IntPtr db, IntPtr options, IntPtr column_family);
    public abstract IntPtr rocksdb_create_snapshot(IntPtr db);
    public abstract void rocksdb_delete_file_in_range_cf(
        IntPtr db, IntPtr column_family, byte* start_key, UIntPtr start_key_len, byte* limit_key, UIntPtr limit_key_len, out IntPtr errptr);
    public abstract void rocksdb_disable_manual_compaction(IntPtr db);
    public abstract void rocksdb_enable_manual_compaction(IntPtr db);
    public abstract IntPtr rocksdb_envoptions_create();
    public abstract void rocksdb_envoptions_destroy(IntPtr opt);
    public abstract IntPtr rocksdb_fifo_compaction_options_create();
    public abstract void rocksdb_fifo_compaction_options_destroy(IntPtr fifo_opts);
    public abstract void rocksdb_fifo_compaction_options_set_max_table_files_size(IntPtr fifo_opts, ulong size);
    public abstract IntPtr rocksdb_filterpolicy_create_bloom_full(double bits_per_key);
    public abstract void rocksdb_flush_cf(IntPtr db, IntPtr options, IntPtr column_family, out IntPtr errptr);
    public abstract void rocksdb_flush_cfs(IntPtr db, IntPtr options, IntPtr[] column_family, int num_column_families, out IntPtr errptr);
    public abstract void rocksdb_flush_wal(IntPtr db, byte sync, out IntPtr errptr);
    public abstract IntPtr rocksdb_flushoptions_create();
    public abstract void rocksdb_flushoptions_destroy(IntPtr flushoptions);
    public abstract void rocksdb_flushoptions_set_wait(IntPtr opt, byte v);
    public abstract void rocksdb_free(IntPtr ptr);
    public abstract IntPtr rocksdb_get_pinned_cf(
        IntPtr db, IntPtr options, IntPtr column_family, byte* key, UIntPtr keylen, out IntPtr errptr);
    public abstract void rocksdb_ingest_external_file_cf(
        IntPtr db, IntPtr handle, IntPtr[] file_list, UIntPtr list_len, IntPtr opt, out IntPtr errptr);
    public abstract IntPtr rocksdb_ingestexternalfileoptions_create();
    public abstract void rocksdb_ingestexternalfileoptions_destroy(IntPtr opt);
    public abstract void rocksdb_ingestexternalfileoptions_set_link_files(IntPtr opt, byte v);
    public abstract void rocksdb_ingestexternalfileoptions_set_verify_checksums_before_ingest(IntPtr opt, byte v);
    public abstract void rocksdb_iter_destroy(IntPtr iterator);
    public abstract void rocksdb_iter_get_error(IntPtr iterator, out IntPtr errptr);
    public abstract IntPtr rocksdb_iter_key(IntPtr iterator, out UIntPtr klen);
    public abstract void rocksdb_iter_next(IntPtr iterator);
    public abstract void rocksdb_iter_prev(IntPtr iterator);
    public abstract void rocksdb_iter_seek(IntPtr iterator, byte* k, UIntPtr klen);
    public abstract void rocksdb_iter_seek_for_prev(IntPtr iterator, byte* k, UIntPtr klen);
    public abstract byte rocksdb_iter_valid(IntPtr iterator);
    public abstract IntPtr rocksdb_iter_value(IntPtr iterator, out UIntPtr vlen);
    public abstract IntPtr rocksdb_livefiles(IntPtr db);
    public abstract IntPtr rocksdb_livefiles_column_family_name(IntPtr livefiles, int index);
    public abstract int rocksdb_livefiles_count(IntPtr livefiles);
    public abstract void rocksdb_livefiles_destroy(IntPtr livefiles);
    public abstract ulong rocksdb_livefiles_deletions(IntPtr livefiles, int index);
    public abstract ulong rocksdb_livefiles_largest_seqno(IntPtr livefiles, int index);
    public abstract IntPtr rocksdb_livefiles_largestkey(IntPtr livefiles, int index, out UIntPtr size);
    public abstract int rocksdb_livefiles_level(IntPtr livefiles, int index);
    public abstract IntPtr rocksdb_livefiles_name(IntPtr livefiles, int index);
    public abstract UIntPtr rocksdb_livefiles_size(IntPtr livefiles, int index);
    public abstract IntPtr rocksdb_livefiles_smallestkey(IntPtr livefiles, int index, out UIntPtr size);
    public abstract IntPtr rocksdb_open_column_families(
        IntPtr options, IntPtr name, int num_column_families, string[] column_family_names, IntPtr[] column_family_options,
        IntPtr[] column_family_handles, out IntPtr errptr);
    public abstract IntPtr rocksdb_open_for_read_only_column_families(
        IntPtr options, IntPtr name, int num_column_families, string[] column_family_names, IntPtr[] column_family_options,
        IntPtr[] column_family_handles, byte error_if_wal_file_exists, out IntPtr errptr);
    public abstract IntPtr rocksdb_options_create();
    public abstract void rocksdb_options_destroy(IntPtr options);
    public abstract void rocksdb_options_set_blob_cache(IntPtr opt, IntPtr blob_cache);
    public abstract void rocksdb_options_set_blob_compression_type(IntPtr opt, int val);
    public abstract void rocksdb_options_set_blob_file_size(IntPtr opt, ulong val);
    public abstract void rocksdb_options_set_block_based_table_factory(IntPtr opt, IntPtr table_options);
    public abstract void rocksdb_options_set_bytes_per_sync(IntPtr options, ulong bytes_per_sync);
    public abstract void rocksdb_options_set_compaction_filter(IntPtr options, IntPtr compaction_filter);
    public abstract void rocksdb_options_set_compaction_style(IntPtr options, Compaction compaction_style);
    public abstract void rocksdb_options_set_compression(IntPtr options, Compression compression);
    public abstract void rocksdb_options_set_compression_per_level(IntPtr opt, Compression[] level_values, UIntPtr num_levels);
    public abstract void rocksdb_options_set_create_if_missing(IntPtr options, byte create_if_missing);
    public abstract void rocksdb_options_set_create_missing_column_families(IntPtr options, byte create_missing_column_families);
    public abstract void rocksdb_options_set_enable_blob_files(IntPtr opt, byte val);
    public abstract void rocksdb_options_set_fifo_compaction_options(IntPtr opt, IntPtr fifo);
    public abstract void rocksdb_options_set_hard_pending_compaction_bytes_limit(IntPtr opt, UIntPtr v);
    public abstract void rocksdb_options_set_info_log_level(IntPtr options, int info_log_level);
    public abstract void rocksdb_options_set_keep_log_file_num(IntPtr options, UIntPtr keep_log_file_num);
    public abstract void rocksdb_options_set_level0_slowdown_writes_trigger(IntPtr options, int level0_slowdown_writes_trigger);
    public abstract void rocksdb_options_set_level0_stop_writes_trigger(IntPtr options, int level0_stop_writes_trigger);
    public abstract void rocksdb_options_set_manifest_preallocation_size(IntPtr options, UIntPtr manifest_preallocation_size);
    public abstract void rocksdb_options_set_max_background_jobs(IntPtr options, int max_background_jobs);
    public abstract void rocksdb_options_set_max_bytes_for_level_base(IntPtr options, ulong max_bytes_for_level_base);
    public abstract void rocksdb_options_set_max_compaction_bytes(IntPtr options, ulong max_compaction_bytes);
    public abstract void rocksdb_options_set_max_open_files(IntPtr options, int max_open_files);
    public abstract void rocksdb_options_set_max_total_wal_size(IntPtr opt, ulong n);
    public abstract void rocksdb_options_set_max_write_buffer_number(IntPtr options, int max_write_buffer_number);
    public abstract void rocksdb_options_set_memtable_max_range_deletions(IntPtr opt, uint v);
    public abstract void rocksdb_options_set_min_blob_size(IntPtr opt, ulong val);
    public abstract void rocksdb_options_set_num_levels(IntPtr options, int num_levels);
    public abstract void rocksdb_options_set_paranoid_checks(IntPtr options, byte paranoid_checks);
    public abstract void rocksdb_options_set_periodic_compaction_seconds(IntPtr options, ulong periodic_compaction_seconds);
    public abstract void rocksdb_options_set_recycle_log_file_num(IntPtr options, UIntPtr recycle_log_file_num);
    public abstract void rocksdb_options_set_soft_pending_compaction_bytes_limit(IntPtr opt, UIntPtr v);
    public abstract void rocksdb_options_set_target_file_size_base(IntPtr options, ulong target_file_size_base);
    public abstract void rocksdb_options_set_target_file_size_multiplier(IntPtr options, int target_file_size_multiplier);
    public abstract void rocksdb_options_set_ttl(IntPtr options, ulong ttl);
    public abstract void rocksdb_options_set_universal_compaction_options(IntPtr options, IntPtr universal_compaction_options);
    public abstract void rocksdb_options_set_wal_recovery_mode(IntPtr options, Recovery wal_recovery_mode);
    public abstract void rocksdb_options_set_write_buffer_size(IntPtr options, UIntPtr write_buffer_size);
    public abstract void rocksdb_pause_background_work(IntPtr db, out IntPtr errptr);
    public abstract IntPtr rocksdb_perfcontext_create();
    public abstract void rocksdb_perfcontext_destroy(IntPtr context);
    public abstract ulong rocksdb_perfcontext_metric(IntPtr context, int metric);
    public abstract void rocksdb_perfcontext_reset(IntPtr context);
    public abstract void rocksdb_pinnableslice_destroy(IntPtr v);
    public abstract IntPtr rocksdb_pinnableslice_value(IntPtr t, out UIntPtr vlen);
    public abstract int rocksdb_property_int_cf(IntPtr db, IntPtr column_family, string propname, IntPtr out_val);
    public abstract IntPtr rocksdb_property_value_cf(IntPtr db, IntPtr column_family, string propname);
    public abstract void rocksdb_put_cf(
        IntPtr db, IntPtr options, IntPtr column_family, byte* key, UIntPtr keylen, byte* val, UIntPtr vallen, out IntPtr errptr);
    public abstract IntPtr rocksdb_readoptions_create();
    public abstract void rocksdb_readoptions_destroy(IntPtr readoptions);
    public abstract void rocksdb_readoptions_set_fill_cache(IntPtr opt, byte v);
    public abstract void rocksdb_readoptions_set_iterate_lower_bound(IntPtr readoptions, byte* key, UIntPtr keylen);
    public abstract void rocksdb_readoptions_set_iterate_upper_bound(IntPtr readoptions, byte* key, UIntPtr keylen);
    public abstract void rocksdb_readoptions_set_snapshot(IntPtr readoptions, IntPtr snapshot);
    public abstract void rocksdb_readoptions_set_value_size_soft_limit(IntPtr opt, ulong v);
    public abstract void rocksdb_release_snapshot(IntPtr db, IntPtr snapshot);
    public abstract void rocksdb_set_options_cf(IntPtr db, IntPtr handle, int count, string[] keys, string[] values, out IntPtr errptr);
    public abstract void rocksdb_set_perf_level(int perf_level);
    public abstract IntPtr rocksdb_sstfilewriter_create(IntPtr env, IntPtr io_options);
    public abstract void rocksdb_sstfilewriter_destroy(IntPtr writer);
    public abstract void rocksdb_sstfilewriter_finish(IntPtr writer, out IntPtr errptr);
    public abstract void rocksdb_sstfilewriter_open(IntPtr writer, IntPtr name, out IntPtr errptr);
    public abstract void rocksdb_sstfilewriter_put(
        IntPtr writer, IntPtr key, UIntPtr keylen, IntPtr val, UIntPtr vallen, out IntPtr errptr);
    public abstract IntPtr rocksdb_universal_compaction_options_create();
    public abstract void rocksdb_universal_compaction_options_destroy(IntPtr universal_compaction_options);
    public abstract void rocksdb_universal_compaction_options_set_allow_trivial_move(IntPtr opt, byte v);
    public abstract void rocksdb_write(IntPtr db, IntPtr options, IntPtr batch, out IntPtr errptr);
    public abstract IntPtr rocksdb_writebatch_create_from(byte* rep, UIntPtr size);
    public abstract IntPtr rocksdb_writebatch_create_with_params(
        UIntPtr reserved_bytes, UIntPtr max_bytes, UIntPtr protection_bytes_per_key, UIntPtr default_cf_ts_sz);
    public abstract void rocksdb_writebatch_delete_cf(IntPtr writebatch, IntPtr column_family, byte* key, UIntPtr klen);
    public abstract void rocksdb_writebatch_delete_range_cf(
        IntPtr b, IntPtr column_family, byte* start_key, UIntPtr start_key_len, byte* end_key, UIntPtr end_key_len);
    public abstract void rocksdb_writebatch_destroy(IntPtr writebatch);
    public abstract void rocksdb_writebatch_put_cf(IntPtr b, IntPtr column_family, byte* key, UIntPtr klen, byte* val, UIntPtr vlen);
    public abstract IntPtr rocksdb_writeoptions_create();
    public abstract void rocksdb_writeoptions_destroy(IntPtr writeoptions);
    public abstract void rocksdb_writeoptions_set_no_slowdown(IntPtr opt, byte v);
}
