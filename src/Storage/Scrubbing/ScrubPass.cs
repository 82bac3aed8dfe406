using System.Buffers;
using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// One pass over everything that a store has, in small steps, while it is read and written: rows against the checksums of their blocks, against
/// their format and against the records that made them, where those are in the log still; records against the chains, and against the log of
/// their keyspace. For one thread.
/// </summary>
internal sealed class ScrubPass(NodeStore store)
{
    private enum Part
    {
        Rows,
        Records,
        Done,
    }

    private readonly KeyspaceChains _chains = new();

    // The record of the last row, and where that row's mutation ends. Rows of a large transaction often follow each other in both,
    // and each would read all of the record again. Valid for one step: the next may see another log.
    private readonly ArrayBufferWriter<byte> _mutations = new();
    private (Revision Revision, RecordHeader Header) _loaded;
    private int _searchFrom;

    // If that record is a bulk transaction: the record, its manifest unless the parts are lost, and the part that is loaded.
    private (byte[]? Record, BulkManifest? Manifest, int? Part) _bulk;
    private Part _part = Part.Rows;
    private byte[] _after = [];
    private (Database? Database, Subscription? Subscription) _of;
    private Revision _next;

    // The last one there was when the records' turn came: what is written from then on is for the next pass.
    private Revision? _end;
    private ChainHash _chain;

    /// <summary>Rows looked at.</summary>
    public long Rows { get; private set; }

    /// <summary>Records looked at.</summary>
    public long Records { get; private set; }

    /// <summary>About the part of the pass that is done, 0 to 1.</summary>
    internal double Share
    {
        get
        {
            using var view = store.AcquireView();
            Span<byte> record = stackalloc byte[StorageKeys.RevisionBytes];
            StorageKeys.WriteRevision(record, _next);
            return _part == Part.Rows
                ? StoredShare.Of(view, SnapshotSection.Rows, _after, withLog: true)
                : StoredShare.Of(view, SnapshotSection.Records, record, withLog: true);
        }
    }

    /// <summary>The last key of <c>data</c> that was looked at. Set before the first step, it lets a pass resume another.</summary>
    internal byte[] After
    {
        get => _part == Part.Rows ? _after : StorageKeys.KeyspacesEnd.ToArray();
        init => (_part, _after) = StorageKeys.KeyspacesEnd.SequenceCompareTo(value) > 0 ? (Part.Rows, value) : (Part.Records, []);
    }

    /// <summary>How often a record was read to check rows.</summary>
    internal long RecordsLoaded { get; private set; }

    /// <summary>
    /// Looks at about so many bytes more, at least one row or record; returns how many, 0 where the pass is over. Throws
    /// <see cref="StorageException"/>: Corrupt where something is damaged.
    /// </summary>
    public long Step(int maxBytes)
    {
        using var view = store.AcquireView();
        var options = view.CreateScrubOptions();
        try
        {
            var of = (view.Database, view.Progress.Subscription);
            if (of != _of)
            {
                // A copy came in between, or keyspaces were added or let go: the log is another, and the chains begin anew.
                (_of, _next, _end) = (of, default, null);
            }

            while (_part != Part.Done)
            {
                var bytes = _part == Part.Rows ? WalkRows(view, options, maxBytes) : WalkRecords(view, options, maxBytes);
                if (bytes > 0)
                {
                    return bytes;
                }

                _part++;
            }

            return 0;
        }
        finally
        {
            NativeCall.Api.rocksdb_readoptions_destroy(options);
        }
    }

    private long WalkRows(View view, IntPtr options, int maxBytes)
    {
        long bytes = 0;
        _loaded = default;
        byte[] start = _after.Length == 0 ? [] : [.. _after, 0];
        using var rows = new DbIterator(view, ColumnFamily.Data, start, StorageKeys.KeyspacesEnd, fillsCache: false);
        for (var more = rows.Seek(start); more; more = rows.Next())
        {
            var key = rows.Key;
            if (key.Length <= StorageKeys.KeyspaceBytes || key.Length > StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes)
            {
                throw Damaged($"A row has a key of {key.Length} bytes");
            }

            CheckRow(view, options, key, rows.Value);
            Rows++;
            bytes += key.Length + rows.Value.Length;
            if (bytes >= maxBytes)
            {
                _after = key.ToArray();
                return bytes;
            }
        }

        _after = [];
        return 0;
    }

    private void CheckRow(View view, IntPtr options, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var keyspace = new KeyspaceId(BinaryPrimitives.ReadUInt32BigEndian(key));
        var state = keyspace == KeyspaceId.Catalog ? null : view.FindKeyspace(keyspace);
        if (keyspace != KeyspaceId.Catalog && state is null)
        {
            // Of one that is being added: nobody reads it yet, and no record here made it.
            return;
        }

        var row = DataRow.Parse(value);
        if (row.Revision > view.Position.Revision || row.Revision == Revision.None)
        {
            throw Damaged($"A row of keyspace {keyspace} has revision {row.Revision}, but the store is at {view.Position.Revision}");
        }

        if (row.IsStub && !view.Progress.HasStubs)
        {
            throw Damaged($"A row of keyspace {keyspace} is a stub, but this node keeps every value");
        }

        if (row.IsStub && !store.Shards.Of(view).In(keyspace, state?.Name ?? default, store.Rollouts.Of(view))
            .WantsStub(key[StorageKeys.KeyspaceBytes..], row.ValueLength, isReference: false))
        {
            store.Shards.ReportStrayStub();
        }

        if (row.Revision < view.Progress.Oldest)
        {
            return;
        }

        var rowKey = key[StorageKeys.KeyspaceBytes..];
        if (!LoadRecord(view, options, row.Revision) || (LoadPart(view, rowKey) && !Makes(keyspace, rowKey, row)))
        {
            throw Damaged($"A row of keyspace {keyspace} does not match the change-log record of revision {row.Revision}");
        }
    }

    /// <summary>False if the log has no such record.</summary>
    private bool LoadRecord(View view, IntPtr options, Revision revision)
    {
        if (_loaded.Revision == revision)
        {
            return true;
        }

        Span<byte> at = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(at, revision);
        using var pinned = Pinned.Get(view.Database, options, ColumnFamily.Log, at);
        if (!pinned.Found)
        {
            return false;
        }

        try
        {
            var record = RecordView.Parse(pinned.Bytes);
            var reader = new ByteReader(record.MutationBytes);
            reader.ReadCount(Limits.MaxMutations, "the number of mutations");
            _mutations.ResetWrittenCount();
            _mutations.Write(record.MutationBytes[reader.Offset..]);
            (_loaded, _searchFrom) = ((revision, record.Header), 0);
            var manifest = record.IsBulk && view.HasChangesOf(record) ? BulkManifest.Read(record.Manifest) : null;
            _bulk = (record.IsBulk ? record.Bytes.ToArray() : null, manifest, null);
            RecordsLoaded++;
            return true;
        }
        catch (MalformedDataException e)
        {
            throw Damaged($"The change-log record of revision {revision} cannot be read: {e.Message}");
        }
    }

    /// <summary>Of a bulk transaction, loads the part that has the key. False if the row cannot be compared with a part.</summary>
    private bool LoadPart(View view, ReadOnlySpan<byte> key)
    {
        if (_bulk.Record is null || _bulk.Manifest is not { } manifest || ValueKeys.Include(key))
        {
            return _bulk.Record is null;
        }

        if (manifest.FindPart(key) is var part && part != _bulk.Part)
        {
            using var changes = new MutationCursor(view, RecordView.Parse(_bulk.Record));
            changes.SkipTo(manifest.Parts[part].FirstKey.Span);
            _mutations.ResetWrittenCount();
            _mutations.Write(changes.RestOfPart);
            (_bulk.Part, _searchFrom) = (part, 0);
        }

        return true;
    }

    private bool Makes(KeyspaceId keyspace, ReadOnlySpan<byte> key, in DataRow row)
    {
        if (_loaded.Header.Keyspace != keyspace)
        {
            return false;
        }

        var mutations = _mutations.WrittenSpan;
        foreach (var (from, to) in new[] { (_searchFrom, mutations.Length), (0, _searchFrom) })
        {
            for (var reader = new ByteReader(mutations[from..to]); reader.Remaining > 0;)
            {
                var mutation = MutationFormat.Read(ref reader);

                // A prefix delete makes no row, also where the row's key is just the prefix: what puts it comes behind.
                if (mutation.Kind is not (MutationKind.DropKeyspace or MutationKind.DeletePrefix) && mutation.Key.SequenceEqual(key))
                {
                    _searchFrom = from + reader.Offset;
                    return mutation.IsPut && row.IsReference == (mutation.Kind == MutationKind.PutReference) && mutation.Metadata.SequenceEqual(row.Metadata)
                        && (row.IsStub ? row.Stub.Matches(mutation.Value) : mutation.Value.SequenceEqual(row.Value))
                        && mutation.Aged(_bulk.Manifest?.Age ?? TimeSpan.Zero).ExpiresAt(_loaded.Header.LogTime) == row.ExpiresAt;
                }
            }
        }

        return false;
    }

    private long WalkRecords(View view, IntPtr options, int maxBytes)
    {
        var progress = view.Progress;
        var end = _end ??= view.Position.Revision;
        if (_next < progress.Oldest)
        {
            // The beginning, also where it was cut in the meantime.
            (_next, _chain) = (progress.Oldest, progress.OldestChain);
            _chains.Clear();
        }

        long bytes = 0;
        Span<byte> start = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(start, _next);
        Span<byte> behind = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(behind, end.Next);
        using var records = new DbIterator(view, ColumnFamily.Log, start, behind, fillsCache: false);
        for (var more = records.Seek(start); more; more = records.Next())
        {
            var revision = StorageKeys.ReadRevision(records.Key);
            CheckRecord(view, options, revision, records.Value);
            Records++;
            bytes += records.Value.Length;
            _next = revision.Next;
            if (bytes >= maxBytes)
            {
                return bytes;
            }
        }

        if (progress.Subscription.IsAll && _next <= end)
        {
            throw Damaged($"The change log has no revision {_next}");
        }

        return bytes;
    }

    private void CheckRecord(View view, IntPtr options, Revision revision, ReadOnlySpan<byte> bytes)
    {
        if (view.Progress.Subscription.IsAll)
        {
            if (revision != _next)
            {
                throw Damaged($"The change log has no revision {_next}");
            }

            _chain = ChangeLog.CheckedChain(bytes, revision, _chain);
        }

        var header = Undamaged.Read(bytes, static record => RecordView.Parse(record).Header, $"revision {revision}");
        if (view.FindKeyspace(header.Keyspace) is null && header.Keyspace != KeyspaceId.Catalog)
        {
            // Dropped, or let go: only the record is left.
            return;
        }

        if (!view.Progress.Subscription.IsAll)
        {
            _chains.Check(view, bytes, revision);
        }

        Span<byte> key = stackalloc byte[StorageKeys.KeyspaceLogBytes];
        StorageKeys.WriteKeyspaceLog(key, header.Keyspace, header.Sequence);
        using var entry = Pinned.Get(view.Database, options, ColumnFamily.KeyspaceLog, key);
        if (!entry.Found || entry.Bytes.Length != StorageKeys.RevisionBytes || StorageKeys.ReadRevision(entry.Bytes) != revision)
        {
            throw Damaged($"The log of keyspace {header.Keyspace} does not have revision {revision} at sequence {header.Sequence}");
        }
    }

    private static StorageException Damaged(string what) => new(StorageFault.Corrupt, $"{what}.");
}
