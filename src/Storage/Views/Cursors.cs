using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>Walks rows of one keyspace at one View. Dispose it, and before its View.</summary>
internal ref struct RowCursor
{
    private readonly KeyspaceId _keyspace;
    private DbIterator _iterator;

    internal RowCursor(
        View view, KeyspaceId keyspace, scoped ReadOnlySpan<byte> prefix, scoped ReadOnlySpan<byte> from, scoped ReadOnlySpan<byte> to, bool fillsCache = true)
    {
        _keyspace = keyspace;
        const int MaxBytes = StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes + 1;
        Span<byte> lower = stackalloc byte[MaxBytes];
        Span<byte> upper = stackalloc byte[MaxBytes];
        upper = upper[..(StorageKeys.KeyspaceBytes + prefix.Length)];
        StorageKeys.WriteData(upper, keyspace, prefix);
        upper = StorageKeys.Behind(upper);
        if (!to.IsEmpty)
        {
            Span<byte> end = stackalloc byte[MaxBytes];
            end = end[..(StorageKeys.KeyspaceBytes + to.Length)];
            StorageKeys.WriteData(end, keyspace, to);
            upper = end.SequenceCompareTo(upper) < 0 ? end : upper;
        }

        var first = prefix.SequenceCompareTo(from) >= 0 ? prefix : from;
        lower = lower[..(StorageKeys.KeyspaceBytes + first.Length)];
        StorageKeys.WriteData(lower, keyspace, first);
        _iterator = new(view, ColumnFamily.Data, lower, upper, fillsCache);
    }

    /// <summary>The key without its keyspace; valid until the next move.</summary>
    public readonly ReadOnlySpan<byte> Key => _iterator.Key[StorageKeys.KeyspaceBytes..];

    public readonly DataRow Row => DataRow.Parse(_iterator.Value);

    /// <summary>Moves to the first row at or after <paramref name="key"/>; false where there is none.</summary>
    public readonly bool Seek(ReadOnlySpan<byte> key)
    {
        Span<byte> dataKey = stackalloc byte[StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes + 1];
        dataKey = dataKey[..(StorageKeys.KeyspaceBytes + key.Length)];
        StorageKeys.WriteData(dataKey, _keyspace, key);
        return _iterator.Seek(dataKey);
    }

    /// <summary>
    /// Moves to the last row whose key begins with <paramref name="prefix"/>, empty for the last of all; where there is none, to the last before
    /// where it would be. False where there is none there either.
    /// </summary>
    public readonly bool SeekLast(ReadOnlySpan<byte> prefix)
    {
        Span<byte> dataKey = stackalloc byte[StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes];
        dataKey = dataKey[..(StorageKeys.KeyspaceBytes + prefix.Length)];
        StorageKeys.WriteData(dataKey, _keyspace, prefix);
        var behind = StorageKeys.Behind(dataKey);
        return _iterator.SeekForPrevious(behind) && (!_iterator.Key.SequenceEqual(behind) || _iterator.Previous());
    }

    public readonly bool Next() => _iterator.Next();

    public readonly bool Previous() => _iterator.Previous();

    /// <summary>From a row that a large value takes (<see cref="ValueKeys"/>), moves to the first other one behind them; false where there is none.</summary>
    public readonly bool LeaveParts() => Seek(ValueKeys.End);

    /// <summary>As <see cref="LeaveParts"/>, to the last one before them.</summary>
    public readonly bool LeavePartsBackwards()
    {
        Span<byte> first = stackalloc byte[StorageKeys.KeyspaceBytes + ValueKeys.Prefix.Length];
        StorageKeys.WriteData(first, _keyspace, ValueKeys.Prefix);
        return _iterator.SeekForPrevious(first);
    }

    public void Dispose() => _iterator.Dispose();
}

/// <summary>Walks the change log at one View. Dispose it, and before its View.</summary>
internal ref struct LogCursor
{
    private DbIterator _iterator;

    internal LogCursor(View view)
    {
        // What is before may be there still, in a file that also has later records; it is not of the View.
        Span<byte> oldest = stackalloc byte[StorageKeys.RevisionBytes];
        Span<byte> end = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(oldest, view.Progress.Oldest);
        StorageKeys.WriteRevision(end, view.Position.Revision.Next);
        _iterator = new(view, ColumnFamily.Log, oldest, end);
    }

    public readonly Revision Revision => StorageKeys.ReadRevision(_iterator.Key);

    /// <summary>The record's bytes; valid until the next move.</summary>
    public readonly ReadOnlySpan<byte> Record => _iterator.Value;

    /// <summary>Moves to the first record at or after <paramref name="revision"/>; false at the end.</summary>
    public readonly bool Seek(Revision revision)
    {
        Span<byte> key = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(key, revision);
        return _iterator.Seek(key);
    }

    /// <summary>Moves to the last record at or before <paramref name="revision"/>; false where there is none.</summary>
    public readonly bool SeekForPrevious(Revision revision)
    {
        Span<byte> key = stackalloc byte[StorageKeys.RevisionBytes];
        StorageKeys.WriteRevision(key, revision);
        return _iterator.SeekForPrevious(key);
    }

    public readonly bool Next() => _iterator.Next();

    public readonly bool Previous() => _iterator.Previous();

    public void Dispose() => _iterator.Dispose();
}

/// <summary>Walks the part of the change log that belongs to one keyspace. Dispose it, and before its View.</summary>
internal ref struct KeyspaceLogCursor
{
    private readonly KeyspaceId _keyspace;
    private DbIterator _iterator;

    /// <param name="first">Not before the cut of the keyspace: the rows of what was cut are deleted.</param>
    internal KeyspaceLogCursor(View view, KeyspaceId keyspace, KeyspaceSequence first)
    {
        _keyspace = keyspace;
        Span<byte> start = stackalloc byte[StorageKeys.KeyspaceLogBytes];
        Span<byte> end = stackalloc byte[StorageKeys.KeyspaceBytes];
        StorageKeys.WriteKeyspaceLog(start, keyspace, first);
        StorageKeys.WriteData(end, new(keyspace.Value + 1), default);
        _iterator = new(view, ColumnFamily.KeyspaceLog, start, end);
    }

    public readonly KeyspaceSequence Sequence => new(BinaryPrimitives.ReadInt64BigEndian(_iterator.Key[StorageKeys.KeyspaceBytes..]));

    public readonly Revision Revision => StorageKeys.ReadRevision(_iterator.Value);

    /// <summary>Moves to the first entry at or after <paramref name="sequence"/>; false at the end.</summary>
    public readonly bool Seek(KeyspaceSequence sequence)
    {
        Span<byte> key = stackalloc byte[StorageKeys.KeyspaceLogBytes];
        StorageKeys.WriteKeyspaceLog(key, _keyspace, sequence);
        return _iterator.Seek(key);
    }

    /// <summary>Moves to the last entry at or before <paramref name="sequence"/>; false where there is none.</summary>
    public readonly bool SeekForPrevious(KeyspaceSequence sequence)
    {
        Span<byte> key = stackalloc byte[StorageKeys.KeyspaceLogBytes];
        StorageKeys.WriteKeyspaceLog(key, _keyspace, sequence);
        return _iterator.SeekForPrevious(key);
    }

    public readonly bool Next() => _iterator.Next();

    public readonly bool Previous() => _iterator.Previous();

    public void Dispose() => _iterator.Dispose();
}
