using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// The part of one truncation step in <see cref="KeptRows"/>: moves them to the new cut. The last truncated version of a key is kept if the key has changed since.
/// For one thread.
/// </summary>
internal sealed class KeptCut
{
    // What a step holds in memory, and how long it may hold up apply.
    private const int MaxMutations = 10_000;
    private const int MaxPrefixes = 64;
    private const int MaxBytes = 8 << 20;

    private readonly Dictionary<(KeyspaceId Keyspace, Key Key), Version> _last = [];
    private readonly List<(KeyspaceId Keyspace, byte[] Prefix)> _prefixes = [];
    private int _mutations;
    private long _bytes;

    /// <summary>The record of a bulk transaction, which ends the step. Its rows are read again when they are staged.</summary>
    private byte[]? _bulk;

    /// <summary>True if the parts of a bulk transaction are lost, so that the state at the new cut is unknown.</summary>
    private bool _isIncomplete;

    /// <param name="Row">Null for a delete, and empty for a put of <see cref="_bulk"/>.</param>
    private sealed record Version(Revision Revision, byte[]? Row)
    {
        public bool IsReplaced { get; set; }

        /// <summary>What replaced it can no longer be undone.</summary>
        public bool IsReleased { get; set; }
    }

    public bool IsFull => _bulk is not null || _mutations >= MaxMutations || _prefixes.Count >= MaxPrefixes || _bytes >= MaxBytes;

    /// <summary>The next record that is truncated.</summary>
    public void Add(View view, in RecordView record)
    {
        var header = record.Header;
        if (record.IsBulk)
        {
            AddBulk(view, record);
        }

        var reader = new ByteReader(record.MutationBytes);
        _bytes += record.MutationBytes.Length;
        for (var left = header.Keyspace == KeyspaceId.Catalog ? 0 : reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--, _mutations++)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (mutation.Kind == MutationKind.DeletePrefix)
            {
                _prefixes.Add((header.Keyspace, mutation.Key.ToArray()));
                Covered(header.Keyspace, mutation).ForEach(key => _last.Remove(key));
            }
            else
            {
                _last[(header.Keyspace, Key.From(mutation.Key))] = new(header.Revision, mutation.IsPut ? RowOf(header, mutation) : null);
            }
        }
    }

    private void AddBulk(View view, in RecordView record)
    {
        var (keyspace, revision) = (record.Header.Keyspace, record.Header.Revision);
        if (!view.HasChangesOf(record))
        {
            // Any kept row of the keyspace may be older than the transaction.
            _isIncomplete = true;
            _prefixes.Add((keyspace, []));
            Covered(keyspace, new(MutationKind.DeletePrefix)).ForEach(key => _last.Remove(key));
            return;
        }

        _bulk = record.Bytes.ToArray();
        using var changes = new MutationCursor(view, record);
        while (changes.Next(out var mutation))
        {
            _last[(keyspace, Key.From(mutation.Key))] = new(revision, mutation.IsPut ? [] : null);
        }
    }

    private List<(KeyspaceId, Key)> Covered(KeyspaceId keyspace, in MutationView prefixDelete)
    {
        var covered = new List<(KeyspaceId, Key)>();
        foreach (var key in _last.Keys)
        {
            if (key.Keyspace == keyspace && prefixDelete.Changes(key.Key.Span))
            {
                covered.Add(key);
            }
        }

        return covered;
    }

    private static byte[] RowOf(in RecordHeader header, in MutationView put)
    {
        var expiresAt = put.ExpiresAt(header.LogTime);
        var row = new ByteWriter(DataRow.SizeOf(expiresAt, put.Metadata, put.Value));
        DataRow.Write(row, header.Revision, expiresAt, put.Metadata, put.Value, put.Kind == MutationKind.PutReference);
        return row.ToArray();
    }

    /// <summary>Finds the versions that are replaced at a View. It reads a row for each key, so apply goes on meanwhile.</summary>
    public void Compare(View view)
    {
        foreach (var ((keyspace, key), version) in _last)
        {
            if (version.Row is not null)
            {
                using var row = view.Get(keyspace, key.Span);
                version.IsReplaced = !row.Found || row.Row.Revision != version.Revision;
            }
        }
    }

    /// <summary>
    /// Keeps nothing for the changes that <see cref="Release"/> has passed already, since it does not come back. It reads only as much as
    /// can stay in the log for ever: earlier changes free their rows when they are truncated.
    /// </summary>
    /// <param name="cut">The last revision that is truncated.</param>
    public void SkipReleased(View view, Revision cut)
    {
        if (KeptRows.Since(view) is not { } since || since <= cut || !_last.Values.Any(version => version.IsReplaced))
        {
            return;
        }

        var (first, bytes) = (Math.Max(cut.Value, since.Value - Limits.MaxConditionWindow), 0L);
        using var log = view.OpenLog();
        for (var more = log.SeekForPrevious(since); more && log.Revision.Value > first && bytes <= ConditionWindow.MaxBytes; more = log.Previous())
        {
            var record = RecordView.Parse(log.Record);
            bytes += log.Record.Length;
            ForEachChanged(view, record, version => version.IsReleased = true);
        }
    }

    /// <summary>Is called with <see cref="NodeStore.Writing"/> held. Later changes see the new cut, and keep what they replace themselves.</summary>
    /// <param name="compared">The revision of the View of <see cref="Compare"/>.</param>
    /// <param name="cut">The last revision that is truncated.</param>
    public void Stage(WriteBatchBuilder batch, View now, Revision compared, Revision cut)
    {
        CompareSince(now, compared);
        var family = now.Database.FamilyId(KeptRows.Family);
        _prefixes.ForEach(prefix => KeyspaceRows.DeletePrefix(batch, family, prefix.Keyspace, prefix.Prefix));
        var exists = new Dictionary<KeyspaceId, bool>();
        foreach (var ((keyspace, key), version) in _last)
        {
            if (!(exists.TryGetValue(keyspace, out var isThere) ? isThere : exists[keyspace] = now.HasKeyspace(keyspace)))
            {
                continue;
            }

            var length = StorageKeys.KeyspaceBytes + key.Span.Length;
            if (!IsKept(key, version))
            {
                StorageKeys.WriteData(batch.Delete(family, length), keyspace, key.Span);
            }
            else if (version.Row is [_, ..] row)
            {
                StorageKeys.WriteData(batch.BeginPut(family, length), keyspace, key.Span);
                batch.Value(row.Length).WriteRaw(row);
            }
        }

        StageBulk(batch, now, family);
        DeletedKeyspaces.Purge(batch, now, cut);
        if (_isIncomplete)
        {
            KeptRows.WriteSince(batch, now.Database, now.Position.Revision);
        }
    }

    /// <summary>The parts of a bulk transaction are never released, because its record is of no use without them.</summary>
    private static bool IsKept(Key key, Version version) =>
        version is { IsReplaced: true, Row: not null } && (!version.IsReleased || BulkKeys.IsPart(key.Span));

    private void StageBulk(WriteBatchBuilder batch, View now, uint family)
    {
        if (_bulk is null)
        {
            return;
        }

        var record = RecordView.Parse(_bulk);
        var (header, kept) = (record.Header, _last.Count(one => one.Value.Row is [] && IsKept(one.Key.Key, one.Value)));

        // A disk that has become low since the record was added has cost all kept rows, and these are not needed either.
        if (kept == 0 || !now.HasKeyspace(header.Keyspace) || !now.HasChangesOf(record))
        {
            return;
        }

        var manifest = BulkManifest.Read(record.Manifest);
        batch.Expect(now.Database, (int)(kept * (64 + ((long)manifest.Bytes / manifest.Puts))));
        using var changes = new MutationCursor(now, record);
        while (changes.Next(out var put))
        {
            if (Key.From(put.Key) is var key && IsKept(key, _last[(header.Keyspace, key)]))
            {
                batch.Put(family, KeptRows.KeyOf(header.Keyspace, put.Key), RowOf(header, put));
            }
        }
    }

    private void CompareSince(View now, Revision compared)
    {
        using var log = now.OpenLog();
        for (var more = log.Seek(compared.Next); more; more = log.Next())
        {
            ForEachChanged(now, RecordView.Parse(log.Record), version => version.IsReplaced = true);
        }
    }

    /// <summary>A bulk transaction whose parts are lost is left out: nothing that it has replaced needs to be kept.</summary>
    private void ForEachChanged(View view, in RecordView record, Action<Version> mark)
    {
        using var changes = new MutationCursor(view, record, withHidden: true);
        var isWanted = record.Header.Keyspace != KeyspaceId.Catalog && view.HasChangesOf(record);
        while (isWanted && changes.Next(out var mutation))
        {
            if (mutation.Kind == MutationKind.DeletePrefix)
            {
                Covered(record.Header.Keyspace, mutation).ForEach(key => mark(_last[key]));
            }
            else if (_last.TryGetValue((record.Header.Keyspace, Key.From(mutation.Key)), out var version))
            {
                mark(version);
            }
        }
    }

    /// <summary>Deletes the kept rows of all keys that the added records change, which only an undo of those records needs.</summary>
    private void StageRelease(WriteBatchBuilder batch, uint family)
    {
        _prefixes.ForEach(prefix => KeyspaceRows.DeletePrefix(batch, family, prefix.Keyspace, prefix.Prefix));
        foreach (var (keyspace, key) in _last.Keys.Where(static one => !BulkKeys.IsPart(one.Key.Span)))
        {
            StorageKeys.WriteData(batch.Delete(family, StorageKeys.KeyspaceBytes + key.Span.Length), keyspace, key.Span);
        }
    }

    /// <summary>
    /// Frees what the changes up to a revision replaced, although their records stay: the log has a minimum length, and a small record can replace gigabytes. For the
    /// thread that truncates. Throws <see cref="StorageException"/>.
    /// </summary>
    public static void Release(NodeStore store, Revision upTo, CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            using var view = store.AcquireView();
            if (KeptRows.CompleteFrom(view) is not { } last || last >= upTo)
            {
                return;
            }

            var step = new KeptCut();
            using (var log = view.OpenLog())
            {
                var more = log.Seek(last.Next);
                for (; more && log.Revision <= upTo && !step.IsFull; more = log.Next())
                {
                    step.Add(view, RecordView.Parse(log.Record));
                }

                last = more && log.Revision <= upTo ? new(log.Revision.Value - 1) : upTo;
            }

            var batch = new WriteBatchBuilder();
            step.StageRelease(batch, view.Database.FamilyId(KeptRows.Family));
            lock (store.Writing)
            {
                store.ThrowIfFailed();
                using var now = store.AcquireView();
                if (now.Database == view.Database && KeptRows.Since(now) < last)
                {
                    DeletedKeyspaces.Purge(batch, now, last);
                    KeptRows.WriteSince(batch, now.Database, last);
                    store.WriteAndPublish(batch, now.Progress);
                }
            }
        }
    }
}
