using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>Sizes and waits of a store's database.</summary>
internal static class StoreMetrics
{
    extension(NodeStore store)
    {
        /// <summary>Bytes that the disk has left for this node.</summary>
        public long FreeBytes => store.Disk.FreeBytes;

        /// <summary>About how much room the state and the change log take on disk, bytes.</summary>
        public long EstimatedBytes
        {
            get
            {
                long sum = 0;
                using var view = store.AcquireView();
                foreach (var family in new[] { ColumnFamily.Data, ColumnFamily.Log, ColumnFamily.KeyspaceLog, KeptRows.Family })
                {
                    sum += (long)(view.Database.Property(family, "rocksdb.estimate-live-data-size") + view.Database.Property(family, "rocksdb.cur-size-all-mem-tables"));
                }

                return sum;
            }
        }

        /// <summary>What table files and blob files take on disk, bytes, by the name of their column family; memtables and write-ahead logs are not in it.</summary>
        public IReadOnlyList<(string Family, long Bytes)> TableBytes
        {
            get
            {
                // The View keeps its database open: another may take its place meanwhile.
                using var view = store.AcquireView();
                return [.. Enum.GetValues<ColumnFamily>().Select(family => (family.ToString(), view.Database.FileBytesOf(family)))];
            }
        }

        /// <summary>
        /// Memory of the database, bytes: <c>cache</c> has blocks, indexes and filters, <c>memtables</c> what is not in tables yet, <c>tables</c> what else
        /// each open table takes.
        /// </summary>
        public IReadOnlyList<(string Kind, long Bytes)> MemoryBytes
        {
            get
            {
                using var view = store.AcquireView();
                long Sum(string property) => Enum.GetValues<ColumnFamily>().Sum(family => (long)view.Database.Property(family, property));
                return [("cache", view.Database.CacheBytes), ("memtables", Sum("rocksdb.size-all-mem-tables")), ("tables", Sum("rocksdb.estimate-table-readers-mem"))];
            }
        }

        /// <summary>Writes wait now, until compactions or flushes have made room.</summary>
        public bool IsStalled
        {
            get
            {
                using var view = store.AcquireView();
                return store.Pace.IsStopped || view.Database.Property(ColumnFamily.Data, "rocksdb.is-write-stopped") > 0;
            }
        }

        /// <summary>Keeps the memory of indexes within the cache of a database that grows. Throws <see cref="StorageException"/>.</summary>
        public void BoundIndexes()
        {
            using var view = store.AcquireView();
            view.Database.BoundIndexes();
        }

        /// <summary>How long writes have waited for compactions and flushes since the start.</summary>
        public TimeSpan Stalled => store.Pace.Waited;

        /// <summary>Compactions and flushes that failed since the database was opened.</summary>
        public long BackgroundErrors
        {
            get
            {
                using var view = store.AcquireView();
                return view.Database.BackgroundErrors;
            }
        }
    }
}
