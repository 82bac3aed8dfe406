using System.Runtime.CompilerServices;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// The state at exactly one position, immutable, readable from any thread. Every get, multi-get and scan page uses one View, so
/// it can never mix two revisions. Reference-counted: whoever acquires one disposes it, soon, because it holds back compaction.
/// </summary>
internal sealed class View : IDisposable
{
    private readonly Database _database;
    private readonly IntPtr _snapshot;
    private int _references = 1;
    private KnownKeyspaces _known;

    internal View(Database database, StoreProgress progress)
    {
        database.AddReference();
        database.LogHolds.Add(progress.Oldest);
        _database = database;
        Progress = progress;
        _snapshot = NativeCall.Api.rocksdb_create_snapshot(database.Handle);
        ReadOptions = NativeCall.Api.rocksdb_readoptions_create();
        NativeCall.Api.rocksdb_readoptions_set_snapshot(ReadOptions, _snapshot);
        NativeCall.Api.rocksdb_readoptions_set_value_size_soft_limit(ReadOptions, Limits.MaxRowsBytes);
    }

    public StoreProgress Progress { get; }

    public LogPosition Position => Progress.Position;

    internal Database Database => _database;

    /// <summary>Null until <see cref="RolloutPolicies"/> has read it. Each lookup of a name needs it.</summary>
    internal Model.RolloutPolicy? Rollouts { get; set; }

    internal TimeCorrections Corrections => RolloutPolicies.In(this).Corrections;

    /// <summary>A log time as callers get it. None costs no lookup.</summary>
    internal LogTime ToWall(LogTime time) => time == LogTime.None ? time : Corrections.ToWall(time);

    /// <summary>Null until the node has derived it from <see cref="Rollouts"/>. Each read of a client needs it.</summary>
    internal RingMap? Rings { get; set; }

    /// <summary>False if there can be rows of keyspaces that are deleted, or not held yet.</summary>
    internal bool RowsProveKeyspaces => Progress.Subscription.IsAll && !_database.KeepsRows;

    /// <summary>Of RocksDB, for iterators.</summary>
    internal IntPtr Snapshot => _snapshot;

    /// <summary>For reads of single keys.</summary>
    internal IntPtr ReadOptions { get; }

    /// <summary>Options to read single keys once: what is read does not push out of memory what others read often. The caller destroys them.</summary>
    internal IntPtr CreateScrubOptions()
    {
        var options = NativeCall.Api.rocksdb_readoptions_create();
        NativeCall.Api.rocksdb_readoptions_set_snapshot(options, _snapshot);
        NativeCall.Api.rocksdb_readoptions_set_fill_cache(options, 0);
        return options;
    }

    /// <summary>One key. The row's spans live until it is disposed. No managed allocation.</summary>
    public PinnedRow Get(KeyspaceId keyspace, ReadOnlySpan<byte> key) => Get(ReadOptions, keyspace, key);

    /// <summary>The same for who reads the key once: it does not push out of memory what others read often.</summary>
    internal PinnedRow GetOnce(KeyspaceId keyspace, ReadOnlySpan<byte> key)
    {
        Span<byte> dataKey = stackalloc byte[SizeOfDataKey(key)];
        StorageKeys.WriteData(dataKey, keyspace, key);
        return new(GetOnce(ColumnFamily.Data, dataKey));
    }

    /// <summary>The same for a row of any column family.</summary>
    internal Pinned GetOnce(ColumnFamily family, scoped ReadOnlySpan<byte> key)
    {
        var options = CreateScrubOptions();
        try
        {
            return Pinned.Get(_database, options, family, key);
        }
        finally
        {
            NativeCall.Api.rocksdb_readoptions_destroy(options);
        }
    }

    /// <summary>The same through the row cache. No managed allocation: <paramref name="admitter"/> is told of a row that should enter it.</summary>
    internal PinnedRow GetCached(KeyspaceId keyspace, scoped ReadOnlySpan<byte> key, RowAdmitter? admitter)
    {
        Span<byte> dataKey = stackalloc byte[SizeOfDataKey(key)];
        StorageKeys.WriteData(dataKey, keyspace, key);
        var (hot, hash) = (_database.Hot, RowCache.HashOf(dataKey));
        if (hot.IsOn && hot.Find(dataKey, hash, Position.Revision) is { Found: true } cached)
        {
            return new(cached);
        }

        var pinned = Pinned.Get(_database, ReadOptions, ColumnFamily.Data, dataKey);
        if (pinned.Found && hot.Wants(hash, dataKey.Length + pinned.Bytes.Length))
        {
            admitter?.Note(dataKey);
        }

        return new(pinned);
    }

    /// <summary>
    /// The row, if the row cache has it. It reads only managed memory, so the caller needs no reference to this View.
    /// No managed allocation.
    /// </summary>
    [SkipLocalsInit]
    internal CachedRow FindCached(KeyspaceId keyspace, ReadOnlySpan<byte> key)
    {
        var hot = _database.Hot;
        if (!hot.IsOn)
        {
            return default;
        }

        Span<byte> dataKey = stackalloc byte[SizeOfDataKey(key)];
        StorageKeys.WriteData(dataKey, keyspace, key);
        return hot.Find(dataKey, RowCache.HashOf(dataKey), Position.Revision);
    }

    private PinnedRow Get(IntPtr options, KeyspaceId keyspace, ReadOnlySpan<byte> key)
    {
        Span<byte> dataKey = stackalloc byte[SizeOfDataKey(key)];
        StorageKeys.WriteData(dataKey, keyspace, key);
        return new(Pinned.Get(_database, options, ColumnFamily.Data, dataKey));
    }

    private static int SizeOfDataKey(ReadOnlySpan<byte> key) => key.Length <= Limits.MaxKeyBytes
        ? StorageKeys.KeyspaceBytes + key.Length
        : throw new ArgumentException($"The key has {key.Length} bytes; the limit is {Limits.MaxKeyBytes} (Limits.MaxKeyBytes).", nameof(key));

    /// <summary>Offers a stub of this View, together with its value, to the rows in memory.</summary>
    internal void OfferResolved(KeyspaceId keyspace, ReadOnlySpan<byte> key, in DataRow row)
    {
        if (_database.Hot.IsOn && key.Length + row.SizeBytes <= RowCache.MaxRowBytes)
        {
            var dataKey = KeptRows.KeyOf(keyspace, key);
            var bytes = new ByteWriter(row.SizeBytes);
            row.WriteTo(bytes);
            _database.Hot.Offer(dataKey, RowCache.HashOf(dataKey), bytes.WrittenSpan, Position.Revision, isResolved: true);
        }
    }

    /// <summary>Rows of one keyspace in key order.</summary>
    public RowCursor OpenRows(KeyspaceId keyspace) => new(this, keyspace, default, default, default);

    /// <summary>
    /// Rows of one keyspace in key order: those whose key begins with <paramref name="prefix"/>, from <paramref name="from"/> on and before
    /// <paramref name="to"/>. An empty one bounds nothing. Rows outside cost nothing, deleted ones neither.
    /// </summary>
    public RowCursor OpenRows(KeyspaceId keyspace, scoped ReadOnlySpan<byte> prefix, scoped ReadOnlySpan<byte> from, scoped ReadOnlySpan<byte> to) =>
        new(this, keyspace, prefix, from, to);

    /// <summary>About how many bytes the files have of the keys with a prefix. It reads no row.</summary>
    internal long EstimateBytes(KeyspaceId keyspace, ReadOnlySpan<byte> prefix)
    {
        var start = new byte[SizeOfDataKey(prefix)];
        StorageKeys.WriteData(start, keyspace, prefix);
        return _database.ApproximateBytes(ColumnFamily.Data, start, KeyPrefix.Behind(start.ToArray()));
    }

    /// <summary>Records of the change log in revision order.</summary>
    public LogCursor OpenLog() => new(this);

    /// <summary>Revisions of one keyspace in sequence order.</summary>
    public KeyspaceLogCursor OpenKeyspaceLog(KeyspaceId keyspace) => new(this, keyspace, FirstSequence(keyspace));

    /// <summary>Records of one keyspace in their order, checked.</summary>
    public ChangeCursor OpenChanges(KeyspaceId keyspace) => new(this, keyspace);

    /// <summary>Records of one keyspace against their order, checked.</summary>
    public PastCursor OpenPast(KeyspaceId keyspace) => new(this, keyspace);

    /// <summary>
    /// False for the record of a bulk transaction whose parts are neither in the log nor kept. Kept parts are lost all at once, and later
    /// ones may be kept again, so the oldest part decides.
    /// </summary>
    internal bool HasChangesOf(in RecordView record)
    {
        if (!record.IsBulk)
        {
            return true;
        }

        var manifest = Undamaged.Read(record.Manifest, BulkManifest.Read, $"revision {record.Header.Revision}");
        var (index, oldest) = manifest.Parts.Index().MinBy(static part => part.Item.Revision);
        if (oldest.Revision >= Progress.Oldest)
        {
            return true;
        }

        using var kept = KeptRows.Get(this, record.Header.Keyspace, BulkKeys.PartOf(manifest.Upload, index).Span);
        return kept.Found && kept.Row.Revision == oldest.Revision;
    }

    /// <summary>State of a keyspace, or null where there is none, or where this store does not hold it.</summary>
    public KeyspaceState? FindKeyspace(KeyspaceId keyspace) => _known.Find(keyspace) ?? _known.Add(ReadKeyspace(keyspace));

    private KeyspaceState? ReadKeyspace(KeyspaceId keyspace)
    {
        Span<byte> key = stackalloc byte[5];
        StorageKeys.WriteKeyspaceState(key, keyspace);
        using var pinned = Pinned.Get(_database, ReadOptions, ColumnFamily.Meta, key);
        if (!pinned.Found)
        {
            return null;
        }

        // One that is being added may have left its state already.
        var state = Undamaged.Read(pinned.Bytes, bytes => KeyspaceState.Read(keyspace, bytes), $"the state of keyspace {keyspace}");
        return keyspace == KeyspaceId.Catalog || Progress.Subscription.Includes(state.Name) ? state : null;
    }

    /// <summary>
    /// True where this View has a state of the keyspace. A store that holds some keyspaces only may have that of one that it is taking in or
    /// letting go: <see cref="FindKeyspace(KeyspaceId)"/> tells. No managed allocation.
    /// </summary>
    public bool HasKeyspace(KeyspaceId keyspace)
    {
        if (_known.Has(keyspace))
        {
            return true;
        }

        Span<byte> key = stackalloc byte[5];
        StorageKeys.WriteKeyspaceState(key, keyspace);
        using var pinned = Pinned.Get(_database, ReadOptions, ColumnFamily.Meta, key);
        if (pinned.Found)
        {
            _known.Add(keyspace);
        }

        return pinned.Found;
    }

    /// <summary>True if <see cref="HasKeyspace"/> has found the keyspace lately. The caller needs no reference to this View.</summary>
    internal bool RemembersKeyspace(KeyspaceId keyspace) => _known.Has(keyspace);

    /// <summary>Where the log of a keyspace was cut, or null where all of it is there.</summary>
    public KeyspaceCut? FindCut(KeyspaceId keyspace)
    {
        Span<byte> key = stackalloc byte[StorageKeys.KeyspaceCutBytes];
        StorageKeys.WriteKeyspaceCut(key, keyspace);
        using var pinned = Pinned.Get(_database, ReadOptions, ColumnFamily.Meta, key);
        return pinned.Found ? Undamaged.Read(pinned.Bytes, KeyspaceCut.Read, $"the cut of keyspace {keyspace}") : null;
    }

    /// <summary>Where the log of a keyspace begins; what is before was cut.</summary>
    internal KeyspaceSequence FirstSequence(KeyspaceId keyspace) => (FindCut(keyspace)?.Sequence ?? KeyspaceSequence.None).Next;

    /// <summary>The keyspace of a name, or null where there is none.</summary>
    public KeyspaceInfo? FindKeyspace(KeyspaceName name) => _known.TryFind(name, out var keyspace) ? keyspace : _known.Add(name, ReadKeyspace(name));

    private KeyspaceInfo? ReadKeyspace(KeyspaceName name)
    {
        Span<byte> key = stackalloc byte[64];
        var length = System.Text.Encoding.ASCII.GetBytes(name.Value, key);
        using var row = Get(KeyspaceId.Catalog, key[..length]);
        if (!row.Found)
        {
            return null;
        }

        var (id, settings, createdAt) = Undamaged.Read(row.Row.Value, CatalogRow.Read, $"the catalog row of '{name}'");
        return new(id, name, settings, createdAt);
    }

    /// <summary>
    /// Chain hash of the log after <paramref name="revision"/>, or null where this View does not have that record: it lies outside the log, or
    /// belongs to a keyspace that this store does not hold, or was lost.
    /// </summary>
    public ChainHash? FindChain(Revision revision)
    {
        if (revision == Position.Revision)
        {
            return Progress.Chain;
        }

        if (revision.Next == Progress.Oldest)
        {
            return Progress.OldestChain;
        }

        if (revision < Progress.Oldest)
        {
            return null;
        }

        Span<byte> key = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(key, revision);
        using var pinned = Pinned.Get(_database, ReadOptions, ColumnFamily.Log, key);
        return pinned.Found && revision < Position.Revision ? Undamaged.Read(pinned.Bytes, static bytes => RecordView.Parse(bytes).LogChain, $"revision {revision}") : null;
    }

    /// <summary>Takes part in the View; false when it is already gone.</summary>
    public bool TryAcquire()
    {
        for (var seen = Volatile.Read(ref _references); seen > 0;)
        {
            var before = Interlocked.CompareExchange(ref _references, seen + 1, seen);
            if (before == seen)
            {
                return true;
            }

            seen = before;
        }

        return false;
    }

    /// <summary>Lets go of one reference.</summary>
    public void Dispose()
    {
        if (Interlocked.Decrement(ref _references) != 0)
        {
            return;
        }

        NativeCall.Api.rocksdb_readoptions_destroy(ReadOptions);
        NativeCall.Api.rocksdb_release_snapshot(_database.Handle, _snapshot);
        _database.LogHolds.Remove(Progress.Oldest);
        _database.ReleaseReference();
    }
}
