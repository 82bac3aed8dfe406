using System.IO.Hashing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Walks the changes of one record. Those of a bulk transaction come in key order, from the records of its parts or from the kept rows;
/// ask <see cref="View.HasChangesOf"/> first. A mutation is valid until the next move. Dispose the cursor before its View.
/// Throws <see cref="StorageException"/> (Corrupt).
/// </summary>
internal ref struct MutationCursor
{
    private readonly View _view;
    private readonly RecordHeader _header;
    private readonly BulkManifest? _manifest;
    private ReadOnlySpan<byte> _hidden;
    private Pinned _part;
    private ByteReader _reader;
    private int _nextPart;

    /// <param name="withHidden">True if the hidden keys of a bulk record are wanted too. They come last.</param>
    public MutationCursor(View view, RecordView record, bool withHidden = false)
    {
        (_view, _header) = (view, record.Header);
        if (!record.IsBulk)
        {
            Begin(record.MutationBytes);
            return;
        }

        _manifest = Undamaged.Read(record.Manifest, BulkManifest.Read, $"revision {record.Header.Revision}");
        _hidden = withHidden ? record.MutationBytes : default;
    }

    /// <summary>The size of the parts that it has read.</summary>
    public long PartBytes { get; private set; }

    /// <summary>The mutations that are left of the current part, in their binary form, with their whole time to live.</summary>
    public readonly ReadOnlySpan<byte> RestOfPart
    {
        get
        {
            var rest = _reader;
            return rest.Take(rest.Remaining);
        }
    }

    /// <summary>False after the last mutation.</summary>
    public bool Next(out MutationView mutation)
    {
        if (_reader.Remaining == 0 && _nextPart < _manifest?.Parts.Count)
        {
            Load(_nextPart);
        }
        else if (_reader.Remaining == 0 && !_hidden.IsEmpty)
        {
            Begin(_hidden);
            _hidden = default;
        }

        var isAtEnd = _reader.Remaining == 0;
        mutation = isAtEnd ? default : MutationFormat.Read(ref _reader).Aged(_manifest?.Age ?? TimeSpan.Zero);
        return !isAtEnd;
    }

    /// <summary>For a bulk transaction: as <see cref="Next"/>, but it stops before the first key that lacks the prefix.</summary>
    public bool NextBelow(scoped ReadOnlySpan<byte> prefix, out MutationView mutation)
    {
        if (_reader.Remaining == 0 && _nextPart < _manifest!.Parts.Count && _manifest.Parts[_nextPart].FirstKey.Span.StartsWith(prefix))
        {
            Load(_nextPart);
        }

        var ahead = _reader;
        mutation = ahead.Remaining == 0 ? default : MutationFormat.Read(ref ahead).Aged(_manifest!.Age);
        var isBelow = !mutation.Key.IsEmpty && mutation.Key.StartsWith(prefix);
        _reader = isBelow ? ahead : _reader;
        return isBelow;
    }

    /// <summary>Leaves out the changes before a key, if the record is a bulk transaction. It never goes back.</summary>
    public void SkipTo(scoped ReadOnlySpan<byte> key)
    {
        if (_manifest is null)
        {
            return;
        }

        if (key.SequenceCompareTo(_manifest.LastKey.Span) > 0)
        {
            _nextPart = _manifest.Parts.Count;
            _reader = default;
            return;
        }

        if (_manifest.FindPart(key) is var index && index >= _nextPart)
        {
            Load(index);
        }

        for (var ahead = _reader; ahead.Remaining > 0 && MutationFormat.Read(ref ahead).Key.SequenceCompareTo(key) < 0;)
        {
            _reader = ahead;
        }
    }

    public void Dispose() => _part.Dispose();

    private void Begin(ReadOnlySpan<byte> mutations)
    {
        _reader = new(mutations);
        _reader.ReadCount(Limits.MaxMutations, "the number of mutations");
    }

    private void Load(int index)
    {
        _part.Dispose();
        var listed = _manifest!.Parts[index];
        var isLogged = listed.Revision >= _view.Progress.Oldest;
        Span<byte> revision = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(revision, listed.Revision);
        var keptKey = KeptRows.KeyOf(_header.Keyspace, BulkKeys.PartOf(_manifest.Upload, index).Span);
        _part = isLogged ? _view.GetOnce(ColumnFamily.Log, revision) : _view.GetOnce(KeptRows.Family, keptKey);
        var command = !_part.Found ? default : isLogged ? CommandIn(_part.Bytes) : DataRow.Parse(_part.Bytes).Value;
        if (XxHash3.HashToUInt64(command) != listed.Hash)
        {
            throw new StorageException(
                StorageFault.Corrupt, $"Part {index} of the bulk transaction of revision {_header.Revision} is missing or corrupted.");
        }

        Begin(CommandView.Parse(command).MutationBytes);
        (_nextPart, PartBytes) = (index + 1, PartBytes + command.Length);
    }

    /// <summary>Empty if the record is damaged.</summary>
    private static ReadOnlySpan<byte> CommandIn(ReadOnlySpan<byte> record)
    {
        try
        {
            var reader = new ByteReader(RecordView.Parse(record).MutationBytes);
            reader.ReadCount(1, "the number of mutations");
            return MutationFormat.Read(ref reader).Value;
        }
        catch (MalformedDataException)
        {
            return default;
        }
    }
}
