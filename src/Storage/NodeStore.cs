using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>What a store needs to open.</summary>
internal sealed record NodeStoreOptions
{
    public required NodeId Node { get; init; }

    /// <summary>Memory for uncompressed table blocks, indexes and filters, bytes. Default 64 MiB, at least 8 MiB.</summary>
    public long BlockCacheBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Free space of the disk below which the node takes no new data, bytes; 0 for none. Null, the default, is a twentieth of the disk, from 64
    /// to 512 MiB.
    /// </summary>
    public long? MinFreeDiskBytes { get; init; }

    /// <summary>True, the default, where the Raft log of a hub member may be in the database, which syncs each commit.</summary>
    public bool HasRaftLog { get; init; } = true;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>How long data waits for compactions and flushes that do nothing, before the store has failed. Default 10 s.</summary>
    internal TimeSpan StallLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The region whose shard table this store follows; null for a store that keeps every value: on the hub, and in an application.</summary>
    internal RegionName? Region { get; init; }

    /// <summary>Most disk space for values of shards that this node does not own, bytes; 0 for none.</summary>
    internal long CacheBytes { get; init; }

    /// <summary>For a test: the free space of the disk, bytes. Null asks the disk.</summary>
    internal Func<long>? FreeBytes { get; init; }

    /// <summary>About how many of the rows that are read most are kept in memory in front of the tables; 0 for none. Default 20,000.</summary>
    public int HotRows { get; init; } = 20_000;

    /// <summary>Most reads that wait for a revision at the same time. Default 10,000.</summary>
    public int MaxWaiters { get; init; } = KnownSettings.MaxWaiters.Default;

    /// <summary>Most rows in one file of an incoming snapshot, bytes before compression: what a restart may receive again. Default 64 MiB.</summary>
    public long SnapshotFileBytes { get; init; } = 64L << 20;

    /// <summary>Most long polls of children that wait at the same time. Default 10,000.</summary>
    public int MaxPolls { get; init; } = 10_000;

    /// <summary>Most watches that wait for a change at the same time. Default 10,000.</summary>
    public int MaxWatches { get; init; } = 10_000;
}

/// <summary>
/// The data of one node. Any thread may acquire a View and read; one thread at a time applies, through an
/// <see cref="ApplyBatch"/>, and each batch becomes visible as one new View.
/// Invariant: the published View is exactly what a crash at this moment would recover, or a later state of the same history.
/// </summary>
internal sealed class NodeStore : IDisposable
{
    /// <summary>Records at the end of the log whose chain is checked at open.</summary>
    private const int CheckedAtOpen = 1_000;

    private volatile Database _database;
    private View _view;
    private TaskCompletionSource? _nextView;
    private volatile StorageException? _failure;
    private int _disposed;

    private NodeStore(DataDirectory directory, Database database, StoreProgress progress, NodeStoreOptions options)
    {
        Directory = directory;
        _database = database;
        Options = options;
        Disk = new(directory.Path, options);
        ScanViews = new(Disk, options.Time);
        Fence = new(directory.Path, () => Progress);
        Access = new(new(directory.Path, Fence)) { Rollouts = Rollouts };
        Pace = new(options.Time, options.StallLimit);
        Waiters = new(options.MaxWaiters);
        Polls = new(options.MaxPolls);
        Watches = new(options.MaxWatches);
        _view = new(database, progress);
        Shards = new(options.Region, options.Node);
        Cache = new(this);
        Waiters.Publish(progress.Position.Revision);
        Polls.Publish(progress.Position.Revision);
        Watches.Publish(progress.Position.Revision);
    }

    public NodeStoreOptions Options { get; }

    /// <summary>The data directory.</summary>
    public string Path => Directory.Path;

    /// <summary>What the disk of the data directory has room for.</summary>
    public DiskSpace Disk { get; }

    /// <summary>Where reads wait for the View they need.</summary>
    public RevisionWaiters Waiters { get; }

    /// <summary>Where the long polls of children wait for the next View; a room of its own, so that neither keeps the other out.</summary>
    public RevisionWaiters Polls { get; }

    /// <summary>Where watches of applications wait: however many they are, replicas get their records.</summary>
    public RevisionWaiters Watches { get; }

    /// <summary>
    /// Completes when a View is published after this call, whatever its revision and history. Take it before the current View.
    /// </summary>
    internal Task NextView
    {
        get
        {
            var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return (Interlocked.CompareExchange(ref _nextView, next, null) ?? next).Task;
        }
    }

    /// <summary>The write error after which nothing more is written, or null. Reads go on from the last View.</summary>
    public StorageException? Failure => _failure;

    /// <summary>Progress of the current View.</summary>
    public StoreProgress Progress => Volatile.Read(ref _view).Progress;

    internal Database Database => _database;

    internal DataDirectory Directory { get; }

    internal WritePace Pace { get; }

    internal NodeLoops Loops { get; } = new();

    internal ScanViews ScanViews { get; }

    /// <summary>Which values this node keeps.</summary>
    internal ShardMaps Shards { get; }

    /// <summary>Values that it does not keep, and has fetched.</summary>
    internal ValueCache Cache { get; }

    /// <summary>Whether the hub was restored after this store got its data.</summary>
    internal HistoryFence Fence { get; }

    /// <summary>The access rights that are in force at this node.</summary>
    internal AccessPolicies Access { get; }

    /// <summary>Which keyspaces are staged.</summary>
    internal RolloutPolicies Rollouts { get; } = new();

    /// <summary>For clocks and the status, which must work on a corrupted or closed store: they get the last known ones then.</summary>
    internal TimeCorrections Corrections
    {
        get
        {
            try
            {
                using var view = AcquireView();
                return field = Rollouts.Of(view).Corrections;
            }
            catch (Exception e) when (e is StorageException or ObjectDisposedException)
            {
                return field ?? TimeCorrections.None;
            }
        }
    }

    /// <summary>Held by whoever writes the progress row: the applier and the one who cuts the log each add their part to what the other wrote last.</summary>
    internal Lock Writing { get; } = new();

    /// <summary>
    /// Opens or creates the database in <paramref name="directory"/>. Throws <see cref="StorageException"/>: Foreign where it
    /// belongs to another node or a newer format, Corrupt where state and log do not agree, Io otherwise.
    /// </summary>
    public static NodeStore Open(DataDirectory directory, NodeStoreOptions options)
    {
        var database = Database.Open(directory.DatabasePath, options);
        try
        {
            ClaimIdentity(database, directory, options.Node);
            var progress = ReadProgress(database);
            if (progress.HasStubs && options.Region is null)
            {
                throw new StorageException(
                    StorageFault.Foreign,
                    $"The data directory '{directory.Path}' is that of a node in a sharded region, and has only some of the values. A hub node or an embedded replica needs an empty one.");
            }

            var store = new NodeStore(directory, database, progress, options);
            try
            {
                StoreChecks.CheckTail(store._view, CheckedAtOpen);
                database.KeepsRows = KeptRows.Since(store._view) is not null;
                store.Fence.Load();
                store.Access.Upstream.Load();
                return store;
            }
            catch
            {
                store._view.Dispose();
                throw;
            }
        }
        catch (Exception e)
        {
            database.ReleaseReference();
            if (e is MalformedDataException)
            {
                throw new StorageException(StorageFault.Corrupt, $"The data directory '{directory.Path}' is corrupted. {e.Message}", e);
            }

            throw;
        }
    }

    /// <summary>The current View; the caller disposes it.</summary>
    public View AcquireView()
    {
        while (true)
        {
            var view = Volatile.Read(ref _view);
            if (view.TryAcquire())
            {
                return view;
            }

            ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, this);
        }
    }

    /// <summary>
    /// The current View without a reference, for its members that need none; null once the store is disposed.
    /// Not to be disposed. Counting a reference writes a cache line that all readers share.
    /// </summary>
    internal View? PeekView() => Volatile.Read(ref _disposed) == 0 ? Volatile.Read(ref _view) : null;

    /// <summary>Makes everything applied so far durable. Throws <see cref="StorageException"/>.</summary>
    public void Sync()
    {
        try
        {
            _database.SyncWal();
        }
        catch (StorageException e)
        {
            Fail(e);
            throw;
        }
    }

    /// <summary>Writes the memtables to table files, as a test or an orderly stop may want.</summary>
    public void Flush() => _database.Flush();

    /// <summary>One row of no View: as it is now.</summary>
    internal Pinned ReadLatest(ColumnFamily family, ReadOnlySpan<byte> key) => ReadLatest(_database, family, key);

    internal void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw new StorageException(failure.Fault, $"The store stopped writing: {failure.Message}", failure);
        }
    }

    internal void Fail(StorageException failure) => _failure ??= failure;

    /// <summary>
    /// Writes a batch with the progress it leads to and publishes the View; returns that progress. Throws <see cref="StorageException"/>;
    /// nothing more is written then.
    /// </summary>
    internal StoreProgress Commit(WriteBatchBuilder batch, StoreProgress progress)
    {
        lock (Writing)
        {
            ThrowIfFailed();
            var current = Progress;
            if (current.Oldest > progress.Oldest)
            {
                progress = progress with { Oldest = current.Oldest, OldestChain = current.OldestChain };
            }

            // Stubs may have been written or replaced since the batch began.
            progress = current.HasStubs ? progress with { HasStubs = true } : progress;
            WriteAndPublish(batch, progress);
            return progress;
        }
    }

    /// <summary>As <see cref="Commit"/>, for who holds <see cref="Writing"/> and leads to exactly this progress.</summary>
    internal void WriteAndPublish(WriteBatchBuilder batch, StoreProgress progress)
    {
        var row = new ByteWriter(192);
        progress.Write(row, Options.HasRaftLog);
        batch.Put(_database.FamilyId(ColumnFamily.Meta), StorageKeys.Progress, row.WrittenSpan);
        FailPoint.Hit(FailPoint.CommitWrite);
        WriteUnpublished(batch);
        FailPoint.Hit(FailPoint.CommitWritten);
        Publish(progress);
        FailPoint.Hit(FailPoint.CommitPublished);
    }

    /// <summary>Writes rows that the next View will show, for who holds <see cref="Writing"/>.</summary>
    internal void WriteUnpublished(WriteBatchBuilder batch)
    {
        try
        {
            AwaitRoom(batch.Length);
            _database.Write(batch);
            Disk.OnWritten(batch.Length);
        }
        catch (StorageException e)
        {
            Fail(e);
            throw;
        }
    }

    private void AwaitRoom(int bytes)
    {
        if (Pace.Await(bytes, () => _database.Backlog) is { } backlog)
        {
            throw new StorageException(
                StorageFault.Io,
                $"The database in '{_database.Path}' cannot store more: {backlog.Files} table files wait to be merged and {backlog.Memtables} memtables to be written, without progress ({_database.BackgroundErrors} background errors). "
                + $"The disk has {Disk.FreeBytes >> 20} MiB left. Free disk space, or replace the disk if it fails, then restart this node.")
            {
                NeedsSpace = true, HasAdvice = true,
            };
        }
    }

    /// <summary>Gets each new View before its readers do. It must not throw.</summary>
    internal Action<View>? Prepare { get; set; }

    internal void Publish(StoreProgress progress)
    {
        var next = new View(_database, progress);
        Prepare?.Invoke(next);
        var previous = Interlocked.Exchange(ref _view, next);
        var isRestart = previous.Progress.Position.History != progress.Position.History;
        if (isRestart || previous.Database != next.Database)
        {
            ScanViews.Clear();
        }

        previous.Dispose();
        Polls.Publish(progress.Position.Revision, isRestart);
        Watches.Publish(progress.Position.Revision, isRestart);
        Waiters.Publish(progress.Position.Revision, isRestart);
        Interlocked.Exchange(ref _nextView, null)?.SetResult();
    }

    /// <summary>A new database takes the place of the one that there is, which the caller releases. Throws nothing.</summary>
    internal Database Replace(Database next, StoreProgress progress)
    {
        lock (Writing)
        {
            var previous = _database;
            _database = next;
            if (_failure is { Fault: StorageFault.Corrupt })
            {
                // It was the old one's.
                _failure = null;
            }

            Publish(progress);

            // It shares the block cache of the database, and opens again with the new one.
            Cache.Close();
            return previous;
        }
    }

    private static void ClaimIdentity(Database database, DataDirectory directory, NodeId node)
    {
        NodeId? owner = null;
        using (var pinned = ReadLatest(database, ColumnFamily.Meta, StorageKeys.Identity))
        {
            owner = pinned.Found ? Identity.Read(pinned.Bytes) : null;
        }

        if (owner is null)
        {
            var batch = new WriteBatchBuilder();
            batch.Put(database.FamilyId(ColumnFamily.Meta), StorageKeys.Identity, Identity.Write(node));
            database.Write(batch);
        }
        else if (owner != node)
        {
            throw new StorageException(StorageFault.Foreign, $"The data directory '{directory.Path}' belongs to node '{owner}', but this node is '{node}'. Correct Quicksilver:DataDirectory or Quicksilver:NodeId.");
        }
    }

    internal static StoreProgress ReadProgress(Database database)
    {
        using var pinned = ReadLatest(database, ColumnFamily.Meta, StorageKeys.Progress);
        return pinned.Found ? StoreProgress.Read(pinned.Bytes) : StoreProgress.Empty;
    }

    internal static Pinned ReadLatest(Database database, ColumnFamily family, ReadOnlySpan<byte> key)
    {
        var options = NativeCall.Api.rocksdb_readoptions_create();
        try
        {
            return Pinned.Get(database, options, family, key);
        }
        finally
        {
            NativeCall.Api.rocksdb_readoptions_destroy(options);
        }
    }

    /// <summary>Data that waits for compactions or flushes waits no longer: who applies it is about to stop.</summary>
    public void EndWaits() => Pace.End();

    /// <summary>Closes the store. Views that others still hold stay readable until they are disposed.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            EndWaits();
            Cache.Dispose();
            ScanViews.Dispose();
            _view.Dispose();
            _database.ReleaseReference();
        }
    }
}
