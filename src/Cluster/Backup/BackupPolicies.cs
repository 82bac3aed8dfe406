using System.Buffers.Binary;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The rows of the keyspaces of <see cref="KeptChanges"/> at one revision of a backup. Read without a store, by
/// docs/internals/snapshot-format.md and docs/internals/log-format.md.
/// Throws <see cref="MalformedDataException"/> for a corrupted file, and has the last revision before the corruption then.
/// </summary>
internal sealed class BackupPolicies
{
    private const int KeyspaceBytes = 4;

    private readonly Dictionary<string, Dictionary<string, string>> _byName =
        KeptChanges.All.Select(kept => kept.Keyspace).Append(RolloutNames.Keyspace)
            .ToDictionary(keyspace => keyspace.Value, _ => new Dictionary<string, string>(StringComparer.Ordinal));

    // Those that exist at this revision.
    private readonly Dictionary<KeyspaceId, Dictionary<string, string>> _byId = [];

    private BackupPolicies(BackupPosition at) => At = at;

    public BackupPosition At { get; private set; }

    /// <summary>Of the last file that was read.</summary>
    public TimeCorrections Corrections { get; private set; } = TimeCorrections.None;

    /// <summary>The corrections that the hub had at <see cref="At"/>.</summary>
    public TimeCorrections CorrectionsAt =>
        TimeCorrections.Parse(_byName[RolloutNames.Keyspace.Value].GetValueOrDefault(TimeCorrections.RowKey));

    /// <summary>Keys and values as Latin-1.</summary>
    public IReadOnlyDictionary<string, string> RowsOf(KeptChanges kept) => _byName[kept.Keyspace.Value];

    /// <summary>Reads a state only as far as necessary: rows are ordered by keyspace, and the catalog is the first.</summary>
    public static BackupPolicies OfState(Stream file, CancellationToken cancellation)
    {
        var policies = new BackupPolicies(BackupStream.ReadStart(file, out var corrections)) { Corrections = corrections };
        byte[] after = [];
        foreach (var block in BackupStream.ReadParts(file).Skip(1))
        {
            cancellation.ThrowIfCancellationRequested();
            var (last, isLast) = SnapshotBlockReader.Read(block.Span, SnapshotSection.Rows, after, onRow: policies.AddRow);
            if (isLast || KeyspaceOf(last).Value > policies._byId.Keys.Append(KeyspaceId.Catalog).Max(id => id.Value))
            {
                return policies;
            }

            after = last!;
        }

        throw new MalformedDataException("It lacks a part of the state.");
    }

    private static KeyspaceId KeyspaceOf(ReadOnlySpan<byte> bytes) =>
        BinaryPrimitives.TryReadUInt32BigEndian(bytes, out var id) ? new(id) : throw new MalformedDataException("A row has no keyspace.");

    private void AddRow(ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        const byte HasMetadata = 1, HasExpiry = 2;
        var keyspace = KeyspaceOf(key);
        if (keyspace != KeyspaceId.Catalog && !_byId.ContainsKey(keyspace))
        {
            return;
        }

        var reader = new ByteReader(row);
        reader.ReadByte();
        var flags = reader.ReadByte();
        reader.Take((flags & HasExpiry) == 0 ? sizeof(long) : 2 * sizeof(long));
        reader.Take((flags & HasMetadata) == 0 ? 0 : reader.ReadUInt16());
        Put(keyspace, key[KeyspaceBytes..], row[reader.Offset..]);
    }

    private void Put(KeyspaceId keyspace, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (keyspace != KeyspaceId.Catalog)
        {
            _byId[keyspace][Encoding.Latin1.GetString(key)] = Encoding.Latin1.GetString(value);
        }
        else if (_byName.TryGetValue(Encoding.Latin1.GetString(key), out var rows))
        {
            _byId[KeyspaceOf(value)] = rows;
        }
    }

    /// <summary>Applies the records of a file of changes that follow <see cref="At"/>, up to a revision.</summary>
    public void Follow(Stream file, Revision upTo, CancellationToken cancellation)
    {
        var at = BackupStream.ReadStart(file, out var corrections);
        if (!at.MayShareLog(At))
        {
            throw new MalformedDataException("It is of another cluster or history.");
        }

        Corrections = corrections;
        foreach (var part in BackupStream.ReadParts(file))
        {
            cancellation.ThrowIfCancellationRequested();
            for (var rest = part.Span; !rest.IsEmpty;)
            {
                var entry = rest[..BackupPosition.SizeOf(rest, 1)];
                rest = rest[entry.Length..];
                if (!at.TryFollow(entry, upTo, until: null, out at))
                {
                    return;
                }

                if (at.Position.Revision == At.Position.Revision.Next)
                {
                    Apply(new ByteReader(entry).ReadBytes(Limits.MaxRecordBytes, "the record's length"));
                    At = at;
                }
            }
        }
    }

    private void Apply(ReadOnlySpan<byte> record)
    {
        // Versions, revision and log time come first.
        var reader = new ByteReader(record);
        reader.Take(2 + (2 * sizeof(long)));
        var keyspace = new KeyspaceId(reader.ReadUInt32());
        if (keyspace != KeyspaceId.Catalog && !_byId.ContainsKey(keyspace))
        {
            return;
        }

        reader.Take(sizeof(long) + OperationId.SizeBytes + ChainHash.SizeBytes);
        reader.ReadBytes(Limits.MaxRecordBytes, "the principal's length");
        for (var left = reader.ReadCount(Limits.MaxRecordBytes, "the number of extensions"); left > 0; left--)
        {
            reader.ReadUInt16();
            reader.ReadBytes(Limits.MaxRecordBytes, "an extension's length");
        }

        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            var key = Encoding.Latin1.GetString(mutation.Key);
            if (mutation.IsPut)
            {
                Put(keyspace, mutation.Key, mutation.Value);
            }
            else if (mutation.Kind == MutationKind.DropKeyspace && _byId.Remove(mutation.DroppedKeyspace, out var dropped))
            {
                dropped.Clear();
            }
            else if (keyspace != KeyspaceId.Catalog)
            {
                var rows = _byId[keyspace];
                List<string> deleted = mutation.Kind == MutationKind.DeletePrefix
                    ? [.. rows.Keys.Where(row => row.StartsWith(key, StringComparison.Ordinal))]
                    : [key];
                deleted.ForEach(row => rows.Remove(row));
            }
        }
    }
}
