using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Makes the store of a new hub out of a backup: the state at one revision, the changes after it, and then a history of its own
/// (docs/internals/snapshot-format.md). For an empty store that nobody else uses, and one thread. Throws <see cref="MalformedDataException"/> where the backup is not
/// what it says, and <see cref="StorageException"/> where the disk fails; the store is of no use then.
/// </summary>
internal sealed class BackupInstaller : IDisposable
{
    private const int CommitBytes = 1 << 20;

    /// <summary>More keyspaces than anybody creates after a backup. Some thousand restores have room in all the numbers there are.</summary>
    private const uint KeyspaceStep = 1 << 20;

    private readonly NodeStore _store;
    private readonly IncomingSnapshot _state;
    private readonly ByteWriter _cuts = new();
    private int _cutCount;
    private ApplyBatch? _changes;

    /// <param name="header">Of the snapshot that the state was taken from, as the source sent it.</param>
    public BackupInstaller(NodeStore store, ReadOnlySpan<byte> header)
    {
        var sent = SnapshotHeader.Read(header);
        _store = store;
        _state = store.OpenIncoming();

        // The log before the state is not in a backup.
        var progress = sent.Progress with { Oldest = sent.Progress.Position.Revision.Next, OldestChain = sent.Progress.Chain, AppliedIndex = LogIndex.None };
        _state.Begin(sent with { Progress = progress, AppliedTerm = default }, session: 0);
    }

    /// <summary>The next block of the state: its rows, then what belongs to its keyspaces.</summary>
    public void AddState(ReadOnlySpan<byte> block)
    {
        if (_state.Section == SnapshotSection.KeyspaceStates)
        {
            SnapshotBlock.Parse(block, _state.Section, _state.After.Span, (key, value) =>
                KeyspaceCut.TakeWhole(KeyspaceState.Read(new(BinaryPrimitives.ReadUInt32BigEndian(key[1..])), value), AddCut));
        }

        _state.Add(block);
        if (_state.Section == SnapshotSection.Records)
        {
            InstallState();
        }
    }

    private bool AddCut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        _cuts.WriteBytes(key);
        _cuts.WriteBytes(value);
        _cutCount++;
        return true;
    }

    private void InstallState()
    {
        _state.Add(SnapshotBlock.Write(SnapshotSection.Records, default, isLast: true, 0, default).WrittenSpan);
        _state.Add(SnapshotBlock.Write(SnapshotSection.KeyspaceLog, default, isLast: true, 0, default).WrittenSpan);
        _state.Add(SnapshotBlock.Write(SnapshotSection.KeyspaceCuts, default, isLast: true, _cutCount, _cuts.WrittenSpan).WrittenSpan);
        _state.Add(SnapshotBlock.Write(SnapshotSection.Expiries, default, isLast: true, 0, default).WrittenSpan);
        _store.Install(_state, joins: true);
        IndexExpiries();
        _changes = new(_store) { IndexesExpiry = true };
        _changes.Begin();
    }

    /// <summary>A backup can come from a replica, which does not note what expires when.</summary>
    private void IndexExpiries()
    {
        var database = _store.Database;
        var family = database.FamilyId(ColumnFamily.Expiry);
        var batch = new WriteBatchBuilder();
        using var view = _store.AcquireView();
        using var rows = new DbIterator(view, ColumnFamily.Data, from: default, StorageKeys.KeyspacesEnd, fillsCache: false);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            var row = DataRow.Parse(rows.Value);
            if (row.ExpiresAt == LogTime.None)
            {
                continue;
            }

            var key = rows.Key[StorageKeys.KeyspaceBytes..];
            StorageKeys.WriteExpiry(
                batch.BeginPut(family, StorageKeys.ExpiryHeadBytes + key.Length), row.ExpiresAt, new(BinaryPrimitives.ReadUInt32BigEndian(rows.Key)), row.Revision, key);
            batch.Value(0);
            if (batch.Length > CommitBytes)
            {
                database.Write(batch);
                batch.Clear();
            }
        }

        database.Write(batch);
    }

    /// <summary>
    /// The next records, each with its length in front. What is there already is passed over. False where one is later than <paramref name="upTo"/>.
    /// </summary>
    public bool AddChanges(ReadOnlySpan<byte> records, Revision upTo)
    {
        var changes = _changes ?? throw new MalformedDataException("The state in the backup is not whole.");
        var reader = new ByteReader(records);
        while (reader.Remaining > 0)
        {
            if (changes.Revision >= upTo)
            {
                return false;
            }

            var record = reader.ReadBytes(RecordFormat.MaxBytes, "the record's length");
            var parsed = RecordView.Parse(record);
            if (parsed.Header.Revision <= changes.Revision)
            {
                continue;
            }

            changes.AppendVerified(WithKeyspaceChain(parsed, changes));
            if (changes.StagedBytes > CommitBytes)
            {
                changes.Commit();
                changes.Begin();
            }
        }

        return true;
    }

    /// <summary>
    /// Computes the chain of the record's keyspace again. No checksum of a backup covers that field, so damage to it must not fail the
    /// restore of a verified backup. The chain of the log proves the rest of the record.
    /// </summary>
    private static ReadOnlySpan<byte> WithKeyspaceChain(RecordView record, ApplyBatch changes)
    {
        if (changes.FindKeyspace(record.Header.Keyspace) is not { } state)
        {
            return record.Bytes;
        }

        var chain = state.Chain.Append(record.ComputeDigest());
        if (chain == record.KeyspaceChain)
        {
            return record.Bytes;
        }

        var repaired = record.Bytes.ToArray();
        chain.Write(repaired.AsSpan(^ChainHash.SizeBytes..));
        return repaired;
    }

    /// <summary>
    /// What is there now is where a new history begins. Durable on return. Nobody can pull what was before it, and an operation that was sent before it
    /// is not done again. The numbers of keyspaces that were created after the backup are not given to others: clients still use them.
    /// </summary>
    /// <param name="history">Later than that of the backup.</param>
    /// <param name="featureLevel">Of the new hub, where that of the backup is not higher. A replica does not know it.</param>
    public StoreProgress Complete(HistoryId history, int featureLevel) => Complete(_store.Progress.Cluster, history, featureLevel);

    /// <param name="cluster">That of the backup, or a new one for a copy.</param>
    internal StoreProgress Complete(ClusterUuid cluster, HistoryId history, int featureLevel)
    {
        var changes = _changes ?? throw new MalformedDataException("The state in the backup is not whole.");
        changes.Commit();
        _store.CutLog(_store.Progress.Position.Revision.Next, CancellationToken.None);
        lock (_store.Writing)
        {
            var progress = _store.Progress;
            if (progress.Position.Revision == Revision.None)
            {
                // An empty log has the first chain of its cluster and history, with which a replica starts.
                var first = StoreProgress.FirstChain(cluster, history);
                progress = progress with { Chain = first, OldestChain = first };
            }

            _store.WriteAndPublish(new(), progress with
            {
                Cluster = cluster,
                Position = progress.Position with { History = history },
                FeatureLevel = Math.Max(progress.FeatureLevel, featureLevel),
                OperationsFloor = progress.LogTime,
                NextKeyspace = Beyond(progress.NextKeyspace, history),
            });
        }

        _store.Sync();
        return _store.Progress;
    }

    /// <summary>At another distance each time: one backup may be restored twice, and the first hub has created keyspaces by then.</summary>
    private static KeyspaceId Beyond(KeyspaceId next, HistoryId history)
    {
        var step = KeyspaceStep + (uint)(history.Low % KeyspaceStep);
        return new(next.Value + Math.Min(step, (uint.MaxValue - next.Value) / 2));
    }

    public void Dispose()
    {
        _changes?.Reset();
        _state.Dispose();
    }
}
