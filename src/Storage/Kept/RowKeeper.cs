using System.Buffers.Binary;
using System.IO.Hashing;
using System.Security.Cryptography;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// The part of apply in <see cref="KeptRows"/>: keeps the rows that a batch replaces, if their records are truncated. <see cref="KeptCut"/> keeps the others later.
/// For the thread that applies.
/// </summary>
internal sealed class RowKeeper(NodeStore store)
{
    /// <summary>Slots of <see cref="_recent"/>: 4 MiB.</summary>
    private const int RecentSlots = 1 << 18;

    /// <summary>A prefix delete or a large value can have hundreds of megabytes, which are written ahead of the batch, in parts of this size.</summary>
    private const int PartBytes = 4 << 20;

    private readonly long _seed = BinaryPrimitives.ReadInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(long)));
    private readonly ByteWriter _keys = new();
    private readonly List<(KeyspaceId Keyspace, byte[] Prefix)> _prefixes = [];
    private readonly List<DeletedKeyspace> _deleted = [];

    /// <summary>When keys were last changed, by their hashes. A key whose last change is still in the log needs no read.</summary>
    private (ulong Hash, long Revision)[]? _recent;
    private Database? _recentOf;
    private WriteBatchBuilder? _rows;

    /// <summary>True if the present batch keeps what it replaces.</summary>
    public bool IsOn { get; private set; }

    /// <param name="mayStart">False if the store only continues to keep rows.</param>
    public void Begin(View view, bool mayStart) => IsOn = view.Database.KeepsRows || (mayStart && view.Progress.FeatureLevel >= FeatureLevels.KeptRows);

    public void Clear()
    {
        _keys.Clear();
        _prefixes.Clear();
        _deleted.Clear();
    }

    /// <param name="dataKey">With its keyspace.</param>
    public void OnChange(ReadOnlySpan<byte> dataKey)
    {
        if (IsOn)
        {
            _keys.WriteBytes(dataKey);
        }
    }

    public void OnPrefixDelete(KeyspaceId keyspace, ReadOnlySpan<byte> prefix)
    {
        if (IsOn)
        {
            _prefixes.Add((keyspace, prefix.ToArray()));
        }
    }

    public void OnDrop(DeletedKeyspace keyspace) => _deleted.Add(keyspace);

    /// <summary>
    /// Is called with <see cref="NodeStore.Writing"/> held, so the cut does not move before the batch is written. Rows may be written ahead of the batch: they are
    /// the state at the cut whether or not it follows.
    /// </summary>
    /// <param name="before">The View below the batch.</param>
    /// <param name="last">The last revision of the batch.</param>
    public void Stage(WriteBatchBuilder batch, View before, Revision last)
    {
        var (database, oldest) = (before.Database, store.Progress.Oldest);
        if (!database.KeepsRows)
        {
            KeptRows.WriteSince(batch, database, oldest == Revision.None.Next ? Revision.None : before.Position.Revision);

            // Before the View is published: its readers must know that rows of deleted keyspaces can exist.
            database.KeepsRows = true;
        }

        if (last > before.Position.Revision && store.Disk.Room != DiskRoom.Enough)
        {
            GiveUp(batch, last, hasRows: KeptRows.Since(before) != before.Position.Revision);
            return;
        }

        if (oldest > Revision.None.Next && !TryKeepRows(batch, before, oldest, last))
        {
            GiveUp(batch, last, hasRows: true);
            return;
        }

        foreach (var keyspace in _deleted)
        {
            DeletedKeyspaces.Add(batch, database, keyspace);
            KeyspaceRows.DeleteRows(batch, database.FamilyId(KeptRows.Family), keyspace.State.Id);
        }
    }

    /// <summary>On a disk that is nearly full, deletes must free space. Nothing up to here can be undone by this member.</summary>
    /// <param name="hasRows">False if the last batch gave up too: a range delete in every batch would slow reads down.</param>
    private void GiveUp(WriteBatchBuilder batch, Revision last, bool hasRows)
    {
        using var view = store.AcquireView();
        var database = view.Database;
        if (hasRows)
        {
            DeletedKeyspaces.Purge(batch, view, last);
            batch.DeleteRange(database.FamilyId(KeptRows.Family), KeptRows.KeyOf(new(1), default), StorageKeys.KeyspacesEnd);
        }

        _deleted.ForEach(keyspace => KeyspaceRows.DeleteRows(batch, database.FamilyId(ColumnFamily.Data), keyspace.State.Id));
        KeptRows.WriteSince(batch, database, last);
    }

    /// <summary>False if the disk became nearly full meanwhile.</summary>
    private bool TryKeepRows(WriteBatchBuilder batch, View before, Revision oldest, Revision last)
    {
        var hasRoom = KeepKeys(batch, before, oldest, last);
        foreach (var (keyspace, prefix) in _prefixes)
        {
            hasRoom = hasRoom && KeptRows.Scan(before, ColumnFamily.Data, keyspace, prefix, default, (key, row) => Keep(batch, before.Database, keyspace, key, row, oldest));
        }

        WriteRows();
        return hasRoom;
    }

    private bool KeepKeys(WriteBatchBuilder batch, View before, Revision oldest, Revision last)
    {
        if (_recent is null || _recentOf != before.Database)
        {
            // After a snapshot, the same changes can be applied again.
            (_recent, _recentOf) = (new (ulong, long)[RecentSlots], before.Database);
        }

        for (var reader = new ByteReader(_keys.WrittenSpan); reader.Remaining > 0;)
        {
            var dataKey = reader.ReadBytes(StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes, "the key's length");
            var keyspace = new KeyspaceId(BinaryPrimitives.ReadUInt32BigEndian(dataKey));
            var hash = XxHash3.HashToUInt64(dataKey, _seed);
            ref var recent = ref _recent[hash % RecentSlots];
            if (keyspace != KeyspaceId.Catalog && (recent.Hash != hash || recent.Revision < oldest.Value))
            {
                using var row = before.Get(keyspace, dataKey[StorageKeys.KeyspaceBytes..]);
                if (row.Found && !Keep(batch, before.Database, keyspace, dataKey[StorageKeys.KeyspaceBytes..], row.Row, oldest))
                {
                    return false;
                }
            }

            // The first revision of the batch: the change is not before it.
            recent = (hash, Math.Min(before.Position.Revision.Value + 1, last.Value));
        }

        return true;
    }

    /// <summary>False if the disk has no room for more.</summary>
    private bool Keep(WriteBatchBuilder batch, Database database, KeyspaceId keyspace, ReadOnlySpan<byte> key, DataRow row, Revision oldest)
    {
        if (row.Revision < oldest)
        {
            KeptRows.Put(batch.Length < PartBytes ? batch : _rows ??= new(), database, keyspace, key, row);
            if (_rows?.Length >= PartBytes)
            {
                WriteRows();
                return store.Disk.Room == DiskRoom.Enough;
            }
        }

        return true;
    }

    private void WriteRows()
    {
        if (_rows is { Count: > 0 })
        {
            store.WriteUnpublished(_rows);
            _rows.Clear();
        }
    }
}
