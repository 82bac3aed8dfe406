using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>Lets a replica hold other keyspaces than before.</summary>
internal static class KeyspaceChanges
{
    /// <summary>
    /// Lets go of the keyspaces that are not in <paramref name="wanted"/>, at once; returns whether others have to be added
    /// (<see cref="Add"/>). A store without a record holds what is wanted at once. For the thread that applies, between two batches; whoever
    /// stages batches makes a new <see cref="ApplyBatch"/>. Throws <see cref="StorageException"/>.
    /// </summary>
    public static bool Subscribe(this NodeStore store, Subscription wanted)
    {
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            var progress = store.Progress;
            if (!progress.Subscription.IsAll)
            {
                using var view = store.AcquireView();
                ClearStrays(store, view);
            }

            if (progress.Subscription.Equals(wanted))
            {
                return false;
            }

            if (progress.Position.Revision == Revision.None)
            {
                store.WriteAndPublish(new(), progress with { Subscription = wanted });
                return false;
            }

            var stays = progress.Subscription.Common(wanted);
            if (!stays.Equals(progress.Subscription))
            {
                var batch = new WriteBatchBuilder();
                using (var view = store.AcquireView())
                {
                    foreach (var state in StoreChecks.States(view).Where(state => state.Id != KeyspaceId.Catalog && !stays.Includes(state.Name)))
                    {
                        KeyspaceRows.Delete(batch, store.Database, state.Id);
                    }
                }

                // Whoever reads a keyspace of a store that holds some only asks whether it is one of them.
                store.Database.Hot.TouchAll(progress.Position.Revision);
                store.WriteAndPublish(batch, progress with { Subscription = stays });
            }

            return !stays.Equals(wanted);
        }
    }

    /// <summary>
    /// After <see cref="Subscribe"/>: holds the wanted keyspaces without a snapshot, and so keeps the log, if no added one exists.
    /// False if one does, or if the log may lack the records of a ring that was deleted.
    /// </summary>
    internal static bool TryWiden(this NodeStore store, Subscription wanted)
    {
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            using var view = store.AcquireView();
            if (view.FindKeyspace(RolloutNames.Keyspace) is not null || StoreChecks.Missing(view, wanted).Count > 0)
            {
                return false;
            }

            store.WriteAndPublish(new(), store.Progress with { Subscription = wanted });
            return true;
        }
    }

    /// <summary>
    /// Takes in keyspaces that the store does not hold: a snapshot of them, whole, taken at exactly this store's position. They become
    /// readable in one step, with the next View. The log begins anew here: it has nothing of them before. For the thread that applies,
    /// between two batches; whoever stages batches makes a new <see cref="ApplyBatch"/>. Throws <see cref="ArgumentException"/> where the
    /// snapshot is another, <see cref="StorageException"/>; the store holds what it held then.
    /// </summary>
    public static void Add(this NodeStore store, IncomingSnapshot snapshot)
    {
        if (snapshot is not { Header: { Except: { } except } header, IsComplete: true })
        {
            throw new ArgumentException("It is not a complete snapshot of keyspaces to add.", nameof(snapshot));
        }

        SnapshotInstaller.RequireSuitable(store, header);
        lock (store.Writing)
        {
            store.ThrowIfFailed();
            var progress = store.Progress;
            if ((progress.Cluster, progress.Position, progress.Chain) != (header.Progress.Cluster, header.Progress.Position, header.Progress.Chain) || !except.Equals(progress.Subscription))
            {
                throw new ArgumentException($"The snapshot is of revision {header.Progress.Position.Revision} (chain {header.Progress.Chain}), for a store with {except}; this store is at {progress.Position.Revision} (chain {progress.Chain}) and has {progress.Subscription}.", nameof(snapshot));
            }

            // A pass of the mover that began before cannot clear HasStubs after this: the subscription is part of its goal.
            var next = progress with
            {
                Subscription = header.Progress.Subscription, Oldest = progress.Position.Revision.Next, OldestChain = progress.Chain,
                HasStubs = progress.HasStubs || header.Progress.HasStubs,
            };
            using var view = store.AcquireView();
            try
            {
                ClearStrays(store, view);
                FailPoint.Hit(FailPoint.AddCleared);
                foreach (var section in snapshot.Files.GroupBy(file => SnapshotSections.FamilyOf(file.Section)))
                {
                    store.Database.Ingest(section.Key, [.. section.Select(file => file.Path)]);
                    FailPoint.Hit(FailPoint.AddIngested);
                }

                // Readable only with the row that says so.
                using (var added = new View(store.Database, next))
                {
                    StoreChecks.CheckHeld(added);
                    SnapshotStubs.CheckSystemKeyspaces(added);
                }
            }
            catch (StorageException e) when (e.Fault == StorageFault.Io)
            {
                store.Fail(e);
                throw;
            }

            var batch = new WriteBatchBuilder();
            using (var current = new View(store.Database, progress))
            {
                WriteCuts(store, batch, current);
            }

            // It may be of an earlier time with the same subscription, and says nothing of these rows.
            StorageKeys.SettledShards.CopyTo(batch.Delete(store.Database.FamilyId(ColumnFamily.Meta), StorageKeys.SettledShards.Length));
            StorageKeys.CheckedShards.CopyTo(batch.Delete(store.Database.FamilyId(ColumnFamily.Meta), StorageKeys.CheckedShards.Length));

            // What was read of these keyspaces while they were held before is of another time.
            store.Database.Hot.TouchAll(progress.Position.Revision);
            store.WriteAndPublish(batch, next);
            FailPoint.Hit(FailPoint.AddPublished);
        }

        snapshot.Dispose();
        SnapshotInstaller.Quietly(() => Directory.Delete(store.Directory.SnapshotPath, recursive: true));
    }

    /// <summary>Deletes what an addition that was cut off may have left of keyspaces that are not held. Nobody can read it.</summary>
    private static void ClearStrays(NodeStore store, View view)
    {
        var strays = new HashSet<KeyspaceId>(StoreChecks.NotHeld(view));
        using (var states = new DbIterator(view, ColumnFamily.Meta, StorageKeys.KeyspaceStatePrefix, StorageKeys.KeyspaceStateEnd))
        {
            for (var more = states.Seek(StorageKeys.KeyspaceStatePrefix); more; more = states.Next())
            {
                var id = new KeyspaceId(BinaryPrimitives.ReadUInt32BigEndian(states.Key[1..]));
                if (id != KeyspaceId.Catalog && view.FindKeyspace(id) is null)
                {
                    strays.Add(id);
                }
            }
        }

        if (strays.Count > 0)
        {
            var batch = new WriteBatchBuilder();
            foreach (var id in strays)
            {
                KeyspaceRows.Delete(batch, store.Database, id);
            }

            store.Database.Write(batch);
        }
    }

    /// <summary>The logs of the keyspaces that were held so far begin behind the last record of each.</summary>
    private static void WriteCuts(NodeStore store, WriteBatchBuilder batch, View view)
    {
        Span<byte> start = stackalloc byte[StorageKeys.KeyspaceBytes];
        Span<byte> end = stackalloc byte[StorageKeys.KeyspaceBytes];
        var row = new ByteWriter(32);
        foreach (var state in StoreChecks.States(view).Where(state => state.Sequence != KeyspaceSequence.None))
        {
            StorageKeys.WriteData(start, state.Id, default);
            StorageKeys.WriteData(end, new(state.Id.Value + 1), default);
            batch.DeleteRange(store.Database.FamilyId(ColumnFamily.KeyspaceLog), start, end);
            row.Clear();
            new KeyspaceCut(state.Sequence, state.Chain).Write(row);
            StorageKeys.WriteKeyspaceCut(batch.BeginPut(store.Database.FamilyId(ColumnFamily.Meta), StorageKeys.KeyspaceCutBytes), state.Id);
            batch.Value(row.Length).WriteRaw(row.WrittenSpan);
        }
    }
}
