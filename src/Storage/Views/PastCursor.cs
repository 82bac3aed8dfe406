using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Walks the records of one keyspace at one View against their order, the newest first; each is checked against the chain of the keyspace before it is
/// shown. Dispose it, and before its View. Everything throws <see cref="StorageException"/> (Corrupt) where something is damaged or missing.
/// </summary>
internal ref struct PastCursor
{
    private const int NearRevisions = 8;

    private readonly View _view;
    private readonly KeyspaceId _keyspace;
    private readonly KeyspaceChains _chains;
    private readonly KeyspaceSequence _first;
    private KeyspaceLogCursor _entries;

    // One stands at the record that is shown, the other at the one before it, whose chain it continues: each record is looked up once.
    private LogCursor _log;
    private LogCursor _earlier;
    private bool _hasEarlier;
    private bool _isNear;

    internal PastCursor(View view, KeyspaceId keyspace)
    {
        (_view, _keyspace, _chains) = (view, keyspace, new());
        _first = view.FirstSequence(keyspace);
        _entries = new(view, keyspace, _first);
        _log = view.OpenLog();
        _earlier = view.OpenLog();
    }

    /// <summary>True where the log has every record that the keyspace ever had.</summary>
    public readonly bool IsWhole => _first == KeyspaceSequence.None.Next;

    /// <summary>The record; its spans are valid until the next move.</summary>
    public RecordView Record { get; private set; }

    /// <summary>Moves to the last record at or before <paramref name="revision"/>; false where there is none.</summary>
    public bool Seek(Revision revision)
    {
        var behind = ChangeCursor.First(_entries, _keyspace, _first, (revision < _view.Position.Revision ? revision : _view.Position.Revision).Next);
        if (behind == _first || !_entries.SeekForPrevious(new(behind.Value - 1)))
        {
            return false;
        }

        Find(_log, _entries.Revision);
        _isNear = false;
        return Take();
    }

    /// <summary>Moves to the record before; false where there is none.</summary>
    public bool Previous()
    {
        if (!_hasEarlier)
        {
            return false;
        }

        var shown = _log;
        _log = _earlier;
        _earlier = shown;
        return Take();
    }

    private bool Take()
    {
        var (sequence, revision) = (_entries.Sequence, _entries.Revision);
        _hasEarlier = _entries.Previous();
        if (_hasEarlier ? _entries.Sequence.Next != sequence : sequence != _first)
        {
            throw new StorageException(StorageFault.Corrupt, $"The log of keyspace {_keyspace} has a gap before sequence {sequence}.");
        }

        if (_hasEarlier)
        {
            Find(_earlier, _entries.Revision, _isNear);
            _isNear = true;
            _chains.Remember(_keyspace, _entries.Sequence, RecordFormat.KeyspaceChainOf(_earlier.Record));
        }

        Record = _chains.Check(_view, _log.Record, revision);
        if (Record.Header.Keyspace != _keyspace || Record.Header.Sequence != sequence)
        {
            throw new StorageException(StorageFault.Corrupt, $"Revision {revision} is not sequence {sequence} of keyspace {_keyspace}, as its log says.");
        }

        return true;
    }

    /// <param name="isNear">The cursor stands at a later record, which is often the one after next: to go there takes less than to look for it.</param>
    private readonly void Find(in LogCursor log, Revision revision, bool isNear = false)
    {
        var isThere = isNear && log.Revision.Value - revision.Value <= NearRevisions;
        while (isThere && log.Revision > revision)
        {
            isThere = log.Previous();
        }

        if (!(isThere || log.Seek(revision)) || log.Revision != revision)
        {
            throw new StorageException(StorageFault.Corrupt, $"The change log has no revision {revision} of keyspace {_keyspace}.");
        }
    }

    public void Dispose()
    {
        _entries.Dispose();
        _log.Dispose();
        _earlier.Dispose();
    }
}
