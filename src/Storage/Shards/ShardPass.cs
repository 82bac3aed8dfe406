using System.Buffers.Binary;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>What a <see cref="ShardPass"/> is for. If any of this changes, rows may have come that the pass did not see.</summary>
internal readonly record struct ShardGoal(HistoryId History, Revision Table, long FullCopies, Subscription Subscription)
{
    /// <summary>
    /// For a store with stubs and no table: the last change of the keyspace of the tables, or of the catalog if there is none. A table may come and go between
    /// two looks, and leave stubs. Not stored: a store that has settled without a table has no stubs.
    /// </summary>
    public (KeyspaceId, KeyspaceSequence)? LastChange { get; init; }

    /// <summary>The store has not reached the table. Not stored: such a pass does not settle.</summary>
    public bool IsEarly { get; init; }

    /// <summary>The names of <see cref="ShardMap.InheritingIn"/>: they can change while the table stays.</summary>
    public string Inheriting { get; init; } = "";

    public static ShardGoal Of(View view, ShardMap map) => new(view.Position.History, map.Revision, view.Progress.FullCopies, view.Progress.Subscription)
    {
        IsEarly = map.IsEarly,
        Inheriting = map.KeepsAll ? "" : string.Join(' ', map.InheritingIn(RolloutPolicies.In(view))),
        LastChange = map.Revision == Revision.None && view.Progress.HasStubs
            && ((view.FindKeyspace(ShardTable.Keyspace) is { } tables ? view.FindKeyspace(tables.Id) : null) ?? view.FindKeyspace(KeyspaceId.Catalog)) is { } state
            ? (state.Id, state.Sequence)
            : null,
    };

    public byte[] ToBytes()
    {
        var bytes = new ByteWriter();
        History.Write(bytes.Reserve(HistoryId.SizeBytes));
        bytes.WritePosition(Table.Value);
        bytes.WriteVarint(FullCopies);
        Subscription.Write(bytes);
        bytes.WriteRaw(Encoding.ASCII.GetBytes(Inheriting));
        return bytes.ToArray();
    }
}

/// <summary>Rows of one keyspace that are not what the table says.</summary>
/// <param name="ToFill">Stubs whose values the node is to keep.</param>
/// <param name="ToStub">Values that it is not to keep.</param>
internal sealed record MisplacedRows(KeyspaceId Keyspace, List<WantedValue> ToFill, List<WantedValue> ToStub);

/// <summary>
/// One walk over all rows of a store, in steps, that makes them agree with one shard table. Rows that are applied meanwhile agree with it already.
/// For one thread. Its members throw <see cref="StorageException"/>.
/// </summary>
internal sealed class ShardPass(NodeStore store, ShardMap map, ShardGoal goal)
{
    /// <summary>Less is not worth a compaction.</summary>
    private const long MinCompactedBytes = 8L << 20;

    /// <summary>
    /// On a disk with little free space, the rows of one compaction take this share of it, and at most one table file of the
    /// largest size.
    /// </summary>
    private const int StepShare = 8;
    private const long MaxStepBytes = 64L << 20;

    private byte[] _next = KeptRows.KeyOf(new(1), default);

    // The rows that were walked since the last compaction begin here, and had this size.
    private byte[] _uncompacted = KeptRows.KeyOf(new(1), default);
    private long _uncompactedBytes;
    private bool _compactsInSteps;

    public ShardGoal Goal => goal;

    /// <summary>Rows that were looked at.</summary>
    public long Rows { get; private set; }

    /// <summary>Of the values that were replaced by stubs.</summary>
    public long DroppedBytes { get; private set; }

    /// <summary>True if an earlier pass, also of an earlier process, has left nothing to do for this goal.</summary>
    public static bool IsSettled(NodeStore store, ShardGoal goal)
    {
        using var view = store.AcquireView();
        using var mark = Pinned.Get(view.Database, view.ReadOptions, ColumnFamily.Meta, StorageKeys.SettledShards);
        return goal is { LastChange: null, IsEarly: false } && mark.Found && mark.Bytes.SequenceEqual(goal.ToBytes());
    }

    /// <summary>Before the first step: continues after the rows that <see cref="Mark"/> has noted for this goal, if there are any.</summary>
    public void Resume()
    {
        using var mark = store.ReadLatest(ColumnFamily.Meta, StorageKeys.CheckedShards);
        var wanted = goal.ToBytes();
        if (goal is { LastChange: null, IsEarly: false } && mark.Found)
        {
            (Rows, _next, _uncompacted) = Undamaged.Read(
                mark.Bytes,
                bytes =>
                {
                    static byte[] Key(ref ByteReader reader) => reader.ReadBytes(SnapshotBlock.MaxKeyBytes, "the length of a key").ToArray();
                    var reader = new ByteReader(bytes);
                    var noted = (reader.ReadVarint(), Key(ref reader), Key(ref reader));
                    return reader.Take(reader.Remaining).SequenceEqual(wanted) ? noted : (Rows, _next, _uncompacted);
                },
                "the mark of a shard move");
        }
    }

    /// <summary>
    /// Notes that all rows so far agree with the table, or with false deletes any such note. The write-ahead log has it behind the
    /// writes of those rows, so a crash cannot keep it without them.
    /// </summary>
    public void Mark(bool agree)
    {
        var batch = new WriteBatchBuilder();
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            using var view = store.AcquireView();
            using var before = store.ReadLatest(ColumnFamily.Meta, StorageKeys.CheckedShards);
            if (agree && goal is { LastChange: null, IsEarly: false } && IsCurrent(view))
            {
                var mark = new ByteWriter();
                mark.WriteVarint(Rows);
                mark.WriteBytes(_next);
                mark.WriteBytes(_uncompacted);
                mark.WriteRaw(goal.ToBytes());
                batch.Put(view.Database.FamilyId(ColumnFamily.Meta), StorageKeys.CheckedShards, mark.WrittenSpan);
            }
            else if (before.Found)
            {
                StorageKeys.CheckedShards.CopyTo(batch.Delete(view.Database.FamilyId(ColumnFamily.Meta), StorageKeys.CheckedShards.Length));
            }

            if (batch.Count > 0)
            {
                store.WriteUnpublished(batch);
            }
        }
    }

    /// <summary>Looks at the next rows; null at the end.</summary>
    /// <param name="maxBytes">About the most that is read, and that the keys and values of the result have together.</param>
    public MisplacedRows? Step(View view, int maxBytes)
    {
        using var rows = new DbIterator(view, ColumnFamily.Data, _next, StorageKeys.KeyspacesEnd, fillsCache: false);
        if (!rows.Seek(_next))
        {
            return null;
        }

        var found = new MisplacedRows(new(BinaryPrimitives.ReadUInt32BigEndian(rows.Key)), [], []);
        var end = KeptRows.KeyOf(new(found.Keyspace.Value + 1), default);
        _next = end;

        // Without a state the keyspace is being added or removed, which changes the goal.
        if (view.FindKeyspace(found.Keyspace) is not { } state
            || (map.In(state.Id, state.Name, store.Rollouts.Of(view)) is var kept && kept.IsAll && !view.Progress.HasStubs))
        {
            return found;
        }

        for (var (more, bytes) = (true, 0); more && rows.Key.SequenceCompareTo(end) < 0; more = rows.Next())
        {
            if (bytes >= maxBytes || found.ToFill.Count == Limits.MaxKeysPerRead)
            {
                _next = rows.Key.ToArray();
                break;
            }

            var key = rows.Key[StorageKeys.KeyspaceBytes..];
            var row = DataRow.Parse(rows.Value);
            bytes += key.Length + rows.Value.Length;
            _uncompactedBytes += key.Length + rows.Value.Length;
            Rows++;
            if (kept.WantsStub(key, row.ValueLength, row.IsReference) != row.IsStub)
            {
                (row.IsStub ? found.ToFill : found.ToStub).Add(new(Key.From(key), row.Revision, row.Stub));
                bytes += row.IsStub ? row.ValueLength : 0;
            }
        }

        return found;
    }

    /// <summary>
    /// Rewrites the rows that are still as <see cref="Step"/> saw them, and publishes a View of the same revision. Does nothing if the goal has changed: under
    /// the new table the node may be an owner of what it was about to drop.
    /// </summary>
    /// <param name="values">Those of <see cref="MisplacedRows.ToFill"/>; null for one that could not be fetched.</param>
    /// <returns>The stubs that are left.</returns>
    public List<WantedValue> Write(MisplacedRows rows, byte[]?[] values)
    {
        var (batch, left) = (new WriteBatchBuilder(), new List<WantedValue>());
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            using var view = store.AcquireView();
            if (!IsCurrent(view))
            {
                return rows.ToFill;
            }

            for (var i = 0; i < rows.ToFill.Count; i++)
            {
                var wanted = rows.ToFill[i];
                using var row = view.GetOnce(rows.Keyspace, wanted.Key.Span);
                if (!row.Found || !row.Row.IsStub)
                {
                    continue;
                }

                if (values[i] is { } value && row.Row.Stub.Matches(value))
                {
                    Put(batch, view, rows.Keyspace, wanted.Key, row.Row.WithValue(value));
                }
                else
                {
                    left.Add(wanted);
                }
            }

            foreach (var seen in rows.ToStub)
            {
                using var row = view.GetOnce(rows.Keyspace, seen.Key.Span);
                if (row.Found && row.Row.Revision == seen.Revision)
                {
                    Put(batch, view, rows.Keyspace, seen.Key, row.Row.ToStub());
                    DroppedBytes += seen.Stub.Length;
                }
            }

            if (batch.Count > 0)
            {
                store.WriteAndPublish(batch, view.Progress with { HasStubs = true });
            }
        }

        return left;
    }

    private static void Put(WriteBatchBuilder batch, View view, KeyspaceId keyspace, Key key, in DataRow row)
    {
        StorageKeys.WriteData(batch.BeginPut(view.Database.FamilyId(ColumnFamily.Data), StorageKeys.KeyspaceBytes + key.Span.Length), keyspace, key.Span);
        row.WriteTo(batch.Value(row.SizeBytes));
    }

    /// <summary>
    /// Frees the disk space of dropped values, which RocksDB would do only under further writes. To be called after each step:
    /// a disk without room for a compaction of all rows gets many small ones, each of which makes room for the next. Blocks for
    /// as long as that takes.
    /// </summary>
    /// <param name="isEnd">All rows were walked.</param>
    public void Compact(bool isEnd, CancellationToken cancellation)
    {
        // A reference keeps the database open. A View would also keep the garbage.
        Database database;
        using (var view = store.AcquireView())
        {
            database = view.Database;
            database.AddReference();
        }

        try
        {
            var (bytes, free) = (database.FileBytesOf(ColumnFamily.Data), store.Disk.FreeBytes);
            var fits = Math.Min(bytes - DroppedBytes, CompactionSize.Of(database.Path, store.Options)) < free / 2;
            _compactsInSteps |= store.Disk.Room != DiskRoom.Enough || (isEnd && !fits);
            if (_compactsInSteps)
            {
                // Half of the minimum is the reserve for compactions. Blob files that still have live values are left to the
                // SpaceReclaimer.
                if ((isEnd || _uncompactedBytes >= Math.Min(free / StepShare, MaxStepBytes)) && (fits || store.Disk.Room != DiskRoom.None))
                {
                    database.CompactRange(ColumnFamily.Data, _uncompacted, _next, blobShare: 0, cancellation);
                    (_uncompacted, _uncompactedBytes) = (_next, 0);
                }
            }
            else if (isEnd && bytes >= MinCompactedBytes)
            {
                database.CompactAll(ColumnFamily.Data, blobShare: 1, cancellation);
            }
        }
        finally
        {
            database.ReleaseReference();
        }
    }

    /// <summary>
    /// Ends a pass that has left no stub. Invariant: if this returns true, every value that the node is to keep is durable, so that another node may drop it.
    /// </summary>
    public bool TrySettle()
    {
        // It keeps the database open during the sync: a snapshot may take its place meanwhile.
        using var held = store.AcquireView();
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            using var view = store.AcquireView();
            if (view.Database != held.Database || !IsCurrent(view))
            {
                return false;
            }

            var batch = new WriteBatchBuilder();
            batch.Put(view.Database.FamilyId(ColumnFamily.Meta), StorageKeys.SettledShards, goal.ToBytes());
            store.WriteAndPublish(batch, view.Progress with { HasStubs = view.Progress.HasStubs && !map.KeepsAll });
        }

        try
        {
            held.Database.SyncWal();
        }
        catch (StorageException e)
        {
            store.Fail(e);
            throw;
        }

        return true;
    }

    private bool IsCurrent(View view) => ShardGoal.Of(view, store.Shards.Of(view)) == goal;
}
