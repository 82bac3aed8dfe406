using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using RocksDbSharp;

namespace Quicksilver.Storage.Native;

/// <summary>
/// One RocksDB database with the column families of a node. Reads and writes may come from any thread; who writes the same rows sees to the order.
/// Reference-counted: it closes when its owner and every View let go, because closing it under a reader would crash.
/// </summary>
internal sealed class Database
{
    /// <summary>Memtables of a column family after which RocksDB stops every write. <see cref="WritePace"/> holds data back before.</summary>
    public const int MaxMemtables = 6;

    /// <summary>
    /// Tables up to so many times the cache have their indexes and filters in it for good: at most half of it, where rows are small. With more tables
    /// they come and go as other blocks do, in small parts.
    /// </summary>
    private const int PinnedShare = 16;

    public const int LargeMemtableBytes = 32 << 20;

    private const int ReadOnlyFiles = 128;

    private static readonly TimeSpan ResumeLimit = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ResumePoll = TimeSpan.FromMilliseconds(50);

    private static readonly string[] Names = ["default", "meta", "data", "log", "keyspaceLog", "expiry", "raft"];

    private readonly TimeProvider _time;
    private readonly IntPtr _handle;
    private readonly IntPtr[] _families;
    private readonly uint[] _familyIds;
    private readonly IntPtr _cache;
    private readonly long _maxPinned;
    private bool _pinsIndexes;
    private readonly IntPtr _writeOptions;
    private readonly List<Action> _release;
    private int _references = 1;
    private long _writtenBytes;

    private Database(string path, IntPtr handle, IntPtr[] families, IntPtr cache, List<Action> release, NodeStoreOptions node, bool pinsIndexes)
    {
        _time = node.Time;
        _cache = cache;
        _maxPinned = MaxPinned(node.BlockCacheBytes);
        _pinsIndexes = pinsIndexes;
        Hot = new(node.HotRows);
        Path = path;
        _handle = handle;
        _families = families;
        _familyIds = [.. families.Select(NativeCall.Api.rocksdb_column_family_handle_get_id)];
        _release = release;

        // Invariant: the write-ahead log is always on and never synced per write. Several column families without it recover
        // torn; a synced one would add a flush per batch where the Raft log or the upstream already holds the data.
        _writeOptions = NativeCall.Api.rocksdb_writeoptions_create();
    }

    /// <summary>Its directory.</summary>
    public string Path { get; }

    public IntPtr Handle => _handle;

    /// <summary>RocksDB's cache of table blocks. Options that name it keep it alive.</summary>
    public IntPtr BlockCache => _cache;

    /// <summary>The rows that are read most.</summary>
    public RowCache Hot { get; }

    /// <summary>Where apply has deleted rows.</summary>
    public DeletedSpans Deleted { get; } = new();

    /// <summary>What Views still see of the change log.</summary>
    public LogHolds LogHolds { get; } = new();

    /// <summary>The beginning of the change log that is known to be on disk. For the one who cuts.</summary>
    public Revision DurableCut { get; set; } = Revision.None.Next;

    /// <summary>Of all batches since it was opened.</summary>
    public long WrittenBytes => Interlocked.Read(ref _writtenBytes);

    public static string NameOf(ColumnFamily family) => Names[(int)family];

    /// <summary>True if it has <see cref="KeptRows"/>. Then a row of <c>data</c> does not prove that its keyspace exists.</summary>
    public bool KeepsRows { get; set; }

    public IntPtr Family(ColumnFamily family) => _families[(int)family];

    public IntPtr FamilyOf(uint id) => _families[Array.IndexOf(_familyIds, id)];

    public uint FamilyId(ColumnFamily family) => _familyIds[(int)family];

    /// <summary>Opens or creates. Throws <see cref="StorageException"/>; nothing stays open then.</summary>
    /// <param name="expectedBytes">Tables that it is to get at once, bytes.</param>
    /// <param name="isReadOnly">For a <see cref="StoreCheckpoint"/>, which is read once from start to end.</param>
    public static Database Open(string path, NodeStoreOptions node, long expectedBytes = 0, bool isReadOnly = false)
    {
        var api = NativeCall.Load();
        var release = new List<Action>();
        var cache = api.rocksdb_cache_create_hyper_clock((UIntPtr)node.BlockCacheBytes, UIntPtr.Zero);
        release.Add(() => api.rocksdb_cache_destroy(cache));

        var options = api.rocksdb_options_create();
        release.Add(() => api.rocksdb_options_destroy(options));
        api.rocksdb_options_set_create_if_missing(options, 1);
        api.rocksdb_options_set_create_missing_column_families(options, 1);
        api.rocksdb_options_set_paranoid_checks(options, 1);
        api.rocksdb_options_set_max_open_files(options, isReadOnly ? ReadOnlyFiles : -1);

        // One flush, and two compactions where one is behind: a long one of `data` does not hold up the others. More where there are processors.
        api.rocksdb_options_set_max_background_jobs(options, Math.Clamp(Environment.ProcessorCount, 3, 16));

        // Or the sync of a commit waits behind that of a whole table file.
        api.rocksdb_options_set_bytes_per_sync(options, 1 << 20);
        api.rocksdb_options_set_keep_log_file_num(options, (UIntPtr)2);
        api.rocksdb_options_set_info_log_level(options, 2);

        // When it is reached every family is flushed, however little it has: with 64 MiB that was every five seconds at full rate. It is
        // also what a start may have to replay.
        api.rocksdb_options_set_max_total_wal_size(options, 128UL << 20);
        if (node.HasRaftLog)
        {
            // For the sync of each commit, which has no new size to note then. Without it there is nothing to gain.
            api.rocksdb_options_set_recycle_log_file_num(options, (UIntPtr)8);
        }

        // A prefix of what was written: the position is in the same batch as the data, so a replica fetches what is missing. A hub
        // member's Raft log is in the same sequence, and DurableMark says whether it is too short: a torn last write or a loss.
        api.rocksdb_options_set_wal_recovery_mode(options, Recovery.PointInTime);

        var pinsIndexes = !isReadOnly && Math.Max(expectedBytes, TableBytes(path)) <= MaxPinned(node.BlockCacheBytes);
        var familyOptions = new IntPtr[Names.Length];
        for (var i = 0; i < Names.Length; i++)
        {
            familyOptions[i] = FamilyOptions.Create((ColumnFamily)i, cache, pinsIndexes, release);
        }

        CompactionSize.Limit(familyOptions[(int)ColumnFamily.Data], CompactionSize.Of(path, node));
        MemtableSize.Limit(options, familyOptions, path, node);
        var handles = new IntPtr[Names.Length];
        using var name = new NativePaths(path);
        var db = isReadOnly
            ? api.rocksdb_open_for_read_only_column_families(options, name.Pointers[0], Names.Length, Names, familyOptions, handles, 0, out var error)
            : api.rocksdb_open_column_families(options, name.Pointers[0], Names.Length, Names, familyOptions, handles, out error);
        if (error != IntPtr.Zero)
        {
            Release(release);
            NativeCall.Check(error, $"Cannot open the database in '{path}'");
        }

        return new(path, db, handles, cache, release, node, pinsIndexes);
    }

    /// <summary>Tables with more bytes than this do not have their indexes pinned in a cache of that size.</summary>
    public static long MaxPinned(long blockCacheBytes) => PinnedShare * blockCacheBytes;

    private static long TableBytes(string path) =>
        Directory.Exists(path) ? new DirectoryInfo(path).EnumerateFiles("*.sst").Sum(file => file.Length) : 0;

    /// <summary>Writes one batch, all or nothing, to the write-ahead log and the memtables. Not synced.</summary>
    public void Write(WriteBatchBuilder batch)
    {
        for (var begun = _time.GetTimestamp(); ; Task.Delay(ResumePoll, _time).Wait())
        {
            try
            {
                WriteOnce(batch);
                return;
            }
            catch (StorageException e) when (MayResume(e) && _time.GetElapsedTime(begun) < ResumeLimit)
            {
                // Nothing was written: it can be written again.
            }
        }
    }

    /// <summary>
    /// After a flush that met a full disk RocksDB refuses all writes. It looks every 5 s whether there is room, and goes on by itself then. Where the
    /// write-ahead log itself gets no room, free space is no sign that it will.
    /// </summary>
    private bool MayResume(StorageException failure)
    {
        try
        {
            return failure.Message.Contains("No space left", StringComparison.Ordinal) && !failure.Message.Contains(".log:", StringComparison.Ordinal)
                && LocalDisk.FreeBytes(Path) >= 2 * LargeMemtableBytes;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void WriteOnce(WriteBatchBuilder batch)
    {
        if (batch.Large() is { } large)
        {
            NativeCall.Api.rocksdb_write(_handle, _writeOptions, large.DangerousGetHandle(), out var failure);
            GC.KeepAlive(large);
            NativeCall.Check(failure, "Cannot write to the database");
            Interlocked.Add(ref _writtenBytes, batch.Length);
            return;
        }

        var rep = batch.Bytes;
        IntPtr native;
        unsafe
        {
            fixed (byte* bytes = rep)
            {
                native = NativeCall.Api.rocksdb_writebatch_create_from(bytes, (UIntPtr)rep.Length);
            }
        }

        NativeCall.Api.rocksdb_write(_handle, _writeOptions, native, out var error);
        NativeCall.Api.rocksdb_writebatch_destroy(native);
        NativeCall.Check(error, "Cannot write to the database");
        Interlocked.Add(ref _writtenBytes, rep.Length);
    }

    /// <summary>Makes everything written before this call durable.</summary>
    public void SyncWal()
    {
        NativeCall.Api.rocksdb_flush_wal(_handle, 1, out var error);
        NativeCall.Check(error, "Cannot sync the database's write-ahead log");
    }

    /// <summary>Writes all memtables to table files.</summary>
    public void Flush()
    {
        var options = NativeCall.Api.rocksdb_flushoptions_create();
        NativeCall.Api.rocksdb_flushoptions_set_wait(options, 1);
        NativeCall.Api.rocksdb_flush_cfs(_handle, options, _families, _families.Length, out var error);
        NativeCall.Api.rocksdb_flushoptions_destroy(options);
        NativeCall.Check(error, "Cannot flush the database");
    }

    /// <summary>
    /// Takes in table files that were written aside, in the order of their keys. They stay where they are, under a second name where the
    /// file system can. Durable on return.
    /// </summary>
    public void Ingest(ColumnFamily family, string[] paths)
    {
        var options = NativeCall.Api.rocksdb_ingestexternalfileoptions_create();
        NativeCall.Api.rocksdb_ingestexternalfileoptions_set_link_files(options, 1);
        NativeCall.Api.rocksdb_ingestexternalfileoptions_set_verify_checksums_before_ingest(options, 1);
        using var names = new NativePaths(paths);
        NativeCall.Api.rocksdb_ingest_external_file_cf(_handle, Family(family), names.Pointers, (UIntPtr)paths.Length, options, out var error);
        NativeCall.Api.rocksdb_ingestexternalfileoptions_destroy(options);
        NativeCall.Check(error, "Cannot take in the files of a snapshot");
    }

    /// <summary>The database may have grown since it was opened: new tables do not have their indexes pinned then. For one thread.</summary>
    public void BoundIndexes()
    {
        if (_pinsIndexes && Enum.GetValues<ColumnFamily>().Sum(family => (long)Property(family, "rocksdb.live-sst-files-size")) > _maxPinned)
        {
            PartitionIndexes();
        }
    }

    internal void PartitionIndexes()
    {
        foreach (var family in _families)
        {
            NativeCall.Api.rocksdb_set_options_cf(
                _handle, family, 1, ["block_based_table_factory"],
                ["{index_type=kTwoLevelIndexSearch;partition_filters=true;pin_top_level_index_and_filter=true;metadata_cache_options={unpartitioned_pinning=kNone;}}"],
                out var error);
            NativeCall.Check(error, "Cannot change the options of the database");
        }

        _pinsIndexes = false;
    }

    /// <summary>Called when the database has closed.</summary>
    public void OnClosed(Action action) => _release.Insert(0, action);

    /// <summary>
    /// Deletes the table files that have nothing but keys up to <paramref name="last"/>, whoever could still see them. A file with later
    /// keys as well stays, and so does one of the youngest level.
    /// </summary>
    public unsafe void DeleteFilesUpTo(ColumnFamily family, ReadOnlySpan<byte> last)
    {
        fixed (byte* limit = last)
        {
            byte* start = null;
            NativeCall.Api.rocksdb_delete_file_in_range_cf(_handle, Family(family), start, UIntPtr.Zero, limit, (UIntPtr)last.Length, out var error);
            NativeCall.Check(error, "Cannot delete table files");
        }
    }

    /// <summary>About how many bytes of tables the keys from <paramref name="start"/> on, and before <paramref name="end"/>, take.</summary>
    public unsafe long ApproximateBytes(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        fixed (byte* first = start)
        fixed (byte* limit = end)
        {
            var (starts, startLength) = ((IntPtr)first, (UIntPtr)start.Length);
            var (ends, endLength) = ((IntPtr)limit, (UIntPtr)end.Length);
            ulong size = 0;
            NativeCall.Api.rocksdb_approximate_sizes_cf(
                _handle, Family(family), 1, (IntPtr)(&starts), (IntPtr)(&startLength), (IntPtr)(&ends), (IntPtr)(&endLength), (IntPtr)(&size), out var error);
            NativeCall.Check(error, "Cannot measure the database");
            return (long)size;
        }
    }

    /// <summary>A property of RocksDB as a number; 0 where it has none.</summary>
    public ulong Property(ColumnFamily family, string name)
    {
        unsafe
        {
            ulong value = 0;
            _ = NativeCall.Api.rocksdb_property_int_cf(_handle, Family(family), name, (IntPtr)(&value));
            return value;
        }
    }

    /// <summary>How far compactions and flushes are behind.</summary>
    public Backlog Backlog
    {
        get
        {
            var (files, memtables) = (0, 0);
            foreach (var family in Enum.GetValues<ColumnFamily>())
            {
                memtables = Math.Max(memtables, (int)Property(family, "rocksdb.num-immutable-mem-table"));

                // Entries of the Raft log are never merged.
                files = family == ColumnFamily.Raft ? files : Math.Max(files, YoungestFiles(family));
            }

            return new(files, memtables, Property(ColumnFamily.Data, "rocksdb.num-running-compactions") + Property(ColumnFamily.Data, "rocksdb.num-running-flushes") > 0);
        }
    }

    private int YoungestFiles(ColumnFamily family)
    {
        var text = NativeCall.Api.rocksdb_property_value_cf(_handle, Family(family), "rocksdb.num-files-at-level0");
        try
        {
            return int.TryParse(Marshal.PtrToStringUTF8(text), NumberStyles.None, CultureInfo.InvariantCulture, out var files) ? files : 0;
        }
        finally
        {
            NativeCall.Api.rocksdb_free(text);
        }
    }

    /// <summary>Compactions and flushes that failed since it was opened. RocksDB counts them all for the first column family.</summary>
    public long BackgroundErrors => (long)Property(ColumnFamily.Default, "rocksdb.background-errors");

    /// <summary>Blocks, indexes and filters in the cache, bytes.</summary>
    public long CacheBytes => (long)NativeCall.Api.rocksdb_cache_get_usage(_cache);

    /// <summary>For a test: nothing is written to table files or merged, as on a disk that hangs, until it is called with false.</summary>
    internal void Pause(bool pauses)
    {
        IntPtr error;
        if (pauses)
        {
            NativeCall.Api.rocksdb_pause_background_work(_handle, out error);
        }
        else
        {
            NativeCall.Api.rocksdb_continue_background_work(_handle, out error);
        }

        NativeCall.Check(error, "Pausing or continuing background work");
    }

    public void AddReference() => Interlocked.Increment(ref _references);

    public void ReleaseReference()
    {
        if (Interlocked.Decrement(ref _references) != 0)
        {
            return;
        }

        var api = NativeCall.Api;
        api.rocksdb_cancel_all_background_work(_handle, 1);
        foreach (var family in _families)
        {
            api.rocksdb_column_family_handle_destroy(family);
        }

        api.rocksdb_close(_handle);
        api.rocksdb_writeoptions_destroy(_writeOptions);
        Release(_release);
    }

    private static void Release(List<Action> actions)
    {
        for (var i = actions.Count - 1; i >= 0; i--)
        {
            actions[i]();
        }
    }
}
