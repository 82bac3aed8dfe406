using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Makes the change log begin later. A cut is a new <see cref="StoreProgress.Oldest"/>, in one batch with what must be known about what is
/// gone; no record is deleted by it. The room comes back file by file, when no View sees the records of a file any more.
/// </summary>
internal static class LogTruncator
{
    /// <summary>Records that are looked at in one step: what one write batch may hold.</summary>
    private const int CutStep = 10_000;

    /// <summary>Bytes of records after which a step ends: it holds a View, and a stop waits for it.</summary>
    private const long CutStepBytes = 64L << 20;

    /// <summary>
    /// Rows of <c>keyspaceLog</c> from which on a range takes the place of a deletion each. A range is one row to write and to compact, but
    /// every iterator looks at all ranges of its memtable: with thousands of keyspaces there must not be one for a few rows.
    /// </summary>
    private const int RangeRows = 64;

    /// <summary>
    /// Cuts the change log: <paramref name="oldest"/> is the first revision that stays. It may be one more than the last there is. Never
    /// back; a revision that is gone already is nothing to do. Throws <see cref="StorageException"/>: Corrupt where the log is damaged,
    /// which is left as it is.
    /// </summary>
    /// <remarks>For one thread; others may read and apply meanwhile. A crash leaves the log cut up to some step.</remarks>
    public static void CutLog(this NodeStore store, Revision oldest, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(oldest, store.Progress.Position.Revision.Next);
        while (store.Progress.Oldest < oldest)
        {
            cancellation.ThrowIfCancellationRequested();
            store.ThrowIfFailed();
            if (!CutOneStep(store, oldest, cancellation))
            {
                return;
            }
        }
    }

    /// <summary>False where there is nothing before <paramref name="oldest"/>, in a log that has gaps: it begins behind a record it had.</summary>
    private static bool CutOneStep(NodeStore store, Revision oldest, CancellationToken cancellation)
    {
        var batch = new WriteBatchBuilder();
        var cuts = new Dictionary<KeyspaceId, (KeyspaceSequence First, KeyspaceCut Cut)>();
        var database = store.Database;
        Revision first;
        Revision next;
        ChainHash chain;
        KeptCut? kept;
        Revision compared;
        using (var view = store.AcquireView())
        {
            (kept, compared) = (KeptRows.Since(view) is null ? null : new(), view.Position.Revision);
            first = next = view.Progress.Oldest;
            chain = view.Progress.OldestChain;
            var chains = view.Progress.Subscription.IsAll ? null : new KeyspaceChains();
            var looked = 0;
            using var cursor = view.OpenLog();
            long bytes = 0;
            for (var more = cursor.Seek(next); more && next < oldest && looked < CutStep && bytes < CutStepBytes && kept?.IsFull != true; more = cursor.Next())
            {
                cancellation.ThrowIfCancellationRequested();
                bytes += cursor.Record.Length;
                looked++;
                if (chains is not null)
                {
                    if (cursor.Revision >= oldest)
                    {
                        break;
                    }

                    next = cursor.Revision;
                }

                // What is forgotten here cannot be told from damage later, so it is checked as if it were sent.
                chain = chains?.Check(view, cursor.Record, next).LogChain ?? ChangeLog.CheckedChain(cursor.Record, next, chain);
                var record = RecordView.Parse(cursor.Record);
                var (keyspace, sequence) = (record.Header.Keyspace, record.Header.Sequence);
                cuts[keyspace] = (cuts.TryGetValue(keyspace, out var known) ? known.First : sequence, new(sequence, record.KeyspaceChain));
                kept?.Add(view, record);
                next = next.Next;
            }

            kept?.Compare(view);
            kept?.SkipReleased(view, cut: new(next.Value - 1));
        }

        if (next == first)
        {
            if (!store.Progress.Subscription.IsAll)
            {
                return false;
            }

            throw new StorageException(StorageFault.Corrupt, $"The change log has no revision {next}.");
        }

        lock (store.Writing)
        {
            store.ThrowIfFailed();
            if (database != store.Database || store.Progress.Oldest != first || database.KeepsRows != (kept is not null))
            {
                // A snapshot came in between, keyspaces were added and the log began anew, or the store began to keep rows. What was made here is of before.
                return true;
            }

            using var view = store.AcquireView();
            var row = new ByteWriter(32);
            foreach (var (keyspace, (from, cut)) in cuts)
            {
                // One that was dropped meanwhile has no log to continue, and no row in it.
                if (view.FindKeyspace(keyspace) is not null)
                {
                    DeleteKeyspaceLog(batch, database.FamilyId(ColumnFamily.KeyspaceLog), keyspace, from, cut.Sequence);
                    row.Clear();
                    cut.Write(row);
                    StorageKeys.WriteKeyspaceCut(batch.BeginPut(database.FamilyId(ColumnFamily.Meta), StorageKeys.KeyspaceCutBytes), keyspace);
                    batch.Value(row.Length).WriteRaw(row.WrittenSpan);
                }
            }

            kept?.Stage(batch, view, compared, cut: new(next.Value - 1));
            store.WriteAndPublish(batch, store.Progress with { Oldest = next, OldestChain = chain });
            batch.Clear();
            return true;
        }
    }

    /// <summary>The first and the last are among them.</summary>
    private static void DeleteKeyspaceLog(WriteBatchBuilder batch, uint family, KeyspaceId keyspace, KeyspaceSequence first, KeyspaceSequence last)
    {
        if (last.Value - first.Value + 1 < RangeRows)
        {
            for (var sequence = first; sequence <= last; sequence = sequence.Next)
            {
                StorageKeys.WriteKeyspaceLog(batch.Delete(family, StorageKeys.KeyspaceLogBytes), keyspace, sequence);
            }

            return;
        }

        Span<byte> start = stackalloc byte[StorageKeys.KeyspaceLogBytes];
        Span<byte> end = stackalloc byte[StorageKeys.KeyspaceLogBytes];
        StorageKeys.WriteKeyspaceLog(start, keyspace, first);
        StorageKeys.WriteKeyspaceLog(end, keyspace, last.Next);
        batch.DeleteRange(family, start, end);
    }

    /// <summary>Gives back the room of records that were cut and that no View sees any more. Throws <see cref="StorageException"/>.</summary>
    public static void ReclaimLog(this NodeStore store)
    {
        // The View keeps its database open: another may take its place meanwhile.
        using var view = store.AcquireView();
        var database = view.Database;
        if (database.LogHolds.Oldest is not { } held || held == Revision.None.Next)
        {
            return;
        }

        if (held > database.DurableCut)
        {
            // Files go for good at once. That the log begins later must be as durable before.
            try
            {
                database.SyncWal();
            }
            catch (StorageException e)
            {
                store.Fail(e);
                throw;
            }

            database.DurableCut = held;
        }

        Span<byte> last = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(last, new(held.Value - 1));
        database.DeleteFilesUpTo(ColumnFamily.Log, last);
    }

    /// <summary>About how many bytes the records from <paramref name="from"/> on take on disk; what is in memory is not in it.</summary>
    public static long LogBytes(View view, Revision from)
    {
        Span<byte> start = stackalloc byte[StorageKeys.RevisionBytes];
        Span<byte> end = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(start, from);
        StorageKeys.WriteRevision(end, new(long.MaxValue));
        return view.Database.ApproximateBytes(ColumnFamily.Log, start, end);
    }
}
