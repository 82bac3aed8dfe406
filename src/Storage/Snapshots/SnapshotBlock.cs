using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// A block of a snapshot: some rows of one section in key order, with what was asked for and a hash over all of it
/// (docs/internals/snapshot-format.md). Source and child use the same code.
/// </summary>
internal static class SnapshotBlock
{
    /// <summary>Longest key of any section: that of a row which expires.</summary>
    public const int MaxKeyBytes = SnapshotBlockReader.MaxKeyBytes;

    /// <summary>A block of stubs ends when this many times its size was read: the values of 2 MiB of stubs could take longer to hash than a call may last.</summary>
    private const long MaxReadFactor = 16;

    /// <summary>Takes one row of a block.</summary>
    public delegate void RowHandler(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Takes one row, or says that the block is full.</summary>
    internal delegate bool RowTaker(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>
    /// Reads a block from a View: rows of the section after a key, about <paramref name="maxBytes"/> of them and at least one where
    /// there is any. Records are checked against the chain before they leave. Throws <see cref="StorageException"/>: Corrupt, or Foreign for a row that is a stub.
    /// </summary>
    /// <param name="selection">Null for a snapshot of everything.</param>
    public static ByteWriter Read(View view, SnapshotSection section, ReadOnlySpan<byte> after, int maxBytes, SnapshotSelection? selection = null) =>
        Read(view, section, after, maxBytes, selection, withKeptRows: false);

    /// <param name="withKeptRows">As <see cref="SnapshotHeader.HasKeptRows"/>.</param>
    /// <param name="stubs">Null for a snapshot that must not have any.</param>
    internal static ByteWriter Read(
        View view, SnapshotSection section, ReadOnlySpan<byte> after, int maxBytes, SnapshotSelection? selection, bool withKeptRows, SnapshotStubs? stubs = null)
    {
        var rows = new ByteWriter(Math.Min(maxBytes, 256 * 1024));
        var scratch = new ByteWriter();
        var (count, read) = (0, 0L);
        bool Take(ReadOnlySpan<byte> key, ReadOnlySpan<byte> stored)
        {
            read += stored.Length;
            var value = section == SnapshotSection.Rows && stubs is not null ? stubs.ToSend(key, stored, scratch) : stored;
            if (count > 0 && (rows.Length + key.Length + value.Length > maxBytes || read > MaxReadFactor * maxBytes))
            {
                return false;
            }

            if (section == SnapshotSection.Rows && stubs is null && view.Progress.HasStubs && DataRow.IsStubRow(value))
            {
                throw new StorageException(StorageFault.Foreign, "A row is a stub, and the snapshot must have all values.");
            }

            rows.WriteBytes(key);
            rows.WriteBytes(value);
            count++;
            return true;
        }

        var isLast = selection?.Read(view, section, after, Take) ?? ReadAll(view, section, after, Take, withKeptRows);
        return Write(section, after, isLast, count, rows.WrittenSpan);
    }

    /// <param name="rows">Each with its key, in their order.</param>
    internal static ByteWriter Write(SnapshotSection section, ReadOnlySpan<byte> after, bool isLast, int count, ReadOnlySpan<byte> rows)
    {
        var block = new ByteWriter(rows.Length + after.Length + 64);
        block.WriteByte(SnapshotBlockReader.Version);
        block.WriteByte((byte)section);
        block.WriteBytes(after);
        block.WriteByte(isLast ? (byte)1 : (byte)0);
        block.WriteVarint(count);
        block.WriteRaw(rows);
        ChainHash.DigestOf(block.WrittenSpan).Write(block.Reserve(ChainHash.SizeBytes));
        return block;
    }

    private static bool ReadAll(View view, SnapshotSection section, ReadOnlySpan<byte> after, RowTaker take, bool withKeptRows)
    {
        ChainHash? chain = null;
        var existing = KeyspaceId.Catalog;
        var skipsDeleted = section == SnapshotSection.Rows && view.Database.KeepsRows && !withKeptRows;
        var (start, end) = SnapshotSections.RangeOf(view, section);
        if (!after.IsEmpty)
        {
            // The least key above: the same with a zero behind.
            start = [.. after, 0];
        }

        using var iterator = new DbIterator(view, SnapshotSections.FamilyOf(section), start, end);
        for (var more = iterator.Seek(start); more; more = iterator.Next())
        {
            if (skipsDeleted && !SkipDeleted(view, iterator, ref existing))
            {
                break;
            }

            if (section == SnapshotSection.Records)
            {
                chain = CheckRecord(view, iterator.Key, iterator.Value, chain);
            }

            if (!take(iterator.Key, iterator.Value))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Moves past the rows of deleted keyspaces; false if no others follow.</summary>
    /// <param name="existing">The last keyspace that was found to exist.</param>
    private static bool SkipDeleted(View view, in DbIterator rows, ref KeyspaceId existing)
    {
        while (new KeyspaceId(BinaryPrimitives.ReadUInt32BigEndian(rows.Key)) is var keyspace && keyspace != existing)
        {
            if (view.HasKeyspace(keyspace))
            {
                existing = keyspace;
            }
            else if (!rows.Seek(KeptRows.KeyOf(new(keyspace.Value + 1), default)))
            {
                return false;
            }
        }

        return true;
    }

    private static ChainHash? CheckRecord(View view, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ChainHash? before)
    {
        var revision = StorageKeys.ReadRevision(key);
        var record = Undamaged.Read(value, bytes =>
        {
            var view = RecordView.Parse(bytes);
            return (view.Header.Revision, Digest: view.ComputeDigest(), view.LogChain);
        }, $"revision {revision}");

        // Where there is none before it, a record is missing.
        before ??= view.FindChain(new(revision.Value - 1));
        if (record.Revision != revision || before is not { } chain || chain.Append(record.Digest) != record.LogChain)
        {
            throw new StorageException(StorageFault.Corrupt, $"The change-log record of revision {revision} is corrupted: its hash does not match the chain.");
        }

        return record.LogChain;
    }

    /// <summary>
    /// Hands the rows of a block on; returns the last key (null where there is no row) and whether the section ends with it. Throws
    /// <see cref="MalformedDataException"/> where the block is not the answer to this question, or damaged: nothing was handed on then.
    /// </summary>
    public static (byte[]? LastKey, bool IsLast) Parse(ReadOnlySpan<byte> block, SnapshotSection section, ReadOnlySpan<byte> after, RowHandler? onRow) =>
        Parse(block, section, after, onRow, hasStubs: false);

    /// <param name="hasStubs">As the progress in the header says.</param>
    internal static (byte[]? LastKey, bool IsLast) Parse(ReadOnlySpan<byte> block, SnapshotSection section, ReadOnlySpan<byte> after, RowHandler? onRow, bool hasStubs)
    {
        void Check(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => SnapshotSections.Require(section, key, value, hasStubs);
        return SnapshotBlockReader.Read(block, section, after, Check, onRow is null ? null : new(onRow));
    }
}

/// <summary>Where the rows of a section are in the database.</summary>
internal static class SnapshotSections
{
    public static ColumnFamily FamilyOf(SnapshotSection section) => section switch
    {
        SnapshotSection.Rows => ColumnFamily.Data,
        SnapshotSection.KeyspaceStates => ColumnFamily.Meta,
        SnapshotSection.Records => ColumnFamily.Log,
        SnapshotSection.KeyspaceLog => ColumnFamily.KeyspaceLog,
        SnapshotSection.KeyspaceCuts => ColumnFamily.Meta,
        SnapshotSection.Expiries => ColumnFamily.Expiry,
        SnapshotSection.KeptRows => KeptRows.Family,
        _ => throw new MalformedDataException($"A snapshot has no part {(int)section}."),
    };

    /// <summary>What the keys of a section begin with: it shares its family with others.</summary>
    public static ReadOnlySpan<byte> PrefixOf(SnapshotSection section) => section switch
    {
        SnapshotSection.KeyspaceStates => StorageKeys.KeyspaceStatePrefix,
        SnapshotSection.KeyspaceCuts => StorageKeys.KeyspaceCutPrefix,
        _ => default,
    };

    /// <summary>
    /// Whoever reads such a row later takes its shape for granted. Throws <see cref="MalformedDataException"/>: it is another's damage, not this
    /// store's.
    /// </summary>
    public static void Require(SnapshotSection section, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool hasStubs = false)
    {
        var fits = key.StartsWith(PrefixOf(section)) && section switch
        {
            SnapshotSection.Rows => key.Length is > StorageKeys.KeyspaceBytes and <= StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes,
            SnapshotSection.KeyspaceStates or SnapshotSection.KeyspaceCuts => key.Length == StorageKeys.KeyspaceCutBytes,
            SnapshotSection.KeptRows => key.Length is >= StorageKeys.KeyspaceBytes and <= StorageKeys.KeyspaceBytes + Limits.MaxKeyBytes,
            SnapshotSection.Records => key.Length == StorageKeys.RevisionBytes,
            SnapshotSection.KeyspaceLog => key.Length == StorageKeys.KeyspaceLogBytes && value.Length == StorageKeys.RevisionBytes,
            _ => key.Length > StorageKeys.ExpiryHeadBytes && value.IsEmpty,
        };
        if (!fits)
        {
            throw new MalformedDataException($"A row of part {(int)section} of a snapshot has a key of {key.Length} and a value of {value.Length} bytes.");
        }

        try
        {
            switch (section)
            {
                case SnapshotSection.Rows:
                    RequireRow(key, DataRow.Parse(value), hasStubs);
                    break;
                case SnapshotSection.KeyspaceStates:
                    KeyspaceState.Read(default, value);
                    break;
                case SnapshotSection.KeyspaceCuts:
                    KeyspaceCut.Read(value);
                    break;
                case SnapshotSection.KeptRows:
                    KeptRows.Check(key, value);
                    break;
            }
        }
        catch (Exception e) when (e is StorageException or FormatException or ArgumentException)
        {
            throw new MalformedDataException($"A row of part {(int)section} of a snapshot is corrupted: {e.Message}");
        }
    }

    private static void RequireRow(ReadOnlySpan<byte> key, in DataRow row, bool hasStubs)
    {
        if (row.IsStub && !(hasStubs && BinaryPrimitives.ReadUInt32BigEndian(key) != KeyspaceId.Catalog.Value
            && Stub.MayReplace(key[StorageKeys.KeyspaceBytes..], row.ValueLength, isReference: false)))
        {
            throw new MalformedDataException("It is a stub, and must have its value.");
        }
    }

    /// <summary>The keys of a section at a View, [first, end): what is before or behind is not of it, or may be on disk still.</summary>
    public static (byte[] First, byte[] End) RangeOf(View view, SnapshotSection section)
    {
        switch (section)
        {
            case SnapshotSection.KeyspaceStates:
                return (StorageKeys.KeyspaceStatePrefix.ToArray(), StorageKeys.KeyspaceStateEnd.ToArray());
            case SnapshotSection.KeyspaceCuts:
                return (StorageKeys.KeyspaceCutPrefix.ToArray(), StorageKeys.KeyspaceCutEnd.ToArray());
            case SnapshotSection.Records:
                var (first, end) = (new byte[StorageKeys.RevisionBytes], new byte[StorageKeys.RevisionBytes]);
                StorageKeys.WriteRevision(first, view.Progress.Oldest);
                StorageKeys.WriteRevision(end, view.Position.Revision.Next);
                return (first, end);
            case SnapshotSection.Expiries:
                return ([], StorageKeys.PositionsEnd.ToArray());
            default:
                return ([], StorageKeys.KeyspacesEnd.ToArray());
        }
    }
}
