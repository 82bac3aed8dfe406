using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>Finds values in the change log, whose records are whole on every node.</summary>
internal static class LoggedValues
{
    /// <summary>Fills the empty places of <paramref name="values"/> whose records the View has. Each record is read once. Throws <see cref="StorageException"/>.</summary>
    /// <returns>How many were found.</returns>
    public static int Find(View view, KeyspaceId keyspace, IReadOnlyList<WantedValue> wanted, byte[]?[] values)
    {
        var found = 0;
        var records = Enumerable.Range(0, wanted.Count)
            .Where(i => values[i] is null && wanted[i].Revision >= view.Progress.Oldest && wanted[i].Revision <= view.Position.Revision)
            .GroupBy(i => wanted[i].Revision);
        Span<byte> key = stackalloc byte[StorageKeys.RevisionBytes];
        foreach (var record in records)
        {
            StorageKeys.WriteRevision(key, record.Key);
            using var pinned = Pinned.Get(view.Database, view.ReadOptions, ColumnFamily.Log, key);
            if (pinned.Found && Undamaged.Read(pinned.Bytes, RecordFormat.IsBulk, $"revision {record.Key}"))
            {
                var inOrder = record.OrderBy(i => wanted[i].Key);
                found += Undamaged.Read(
                    pinned.Bytes, bytes => TakeBulk(view, bytes, keyspace, wanted, inOrder, values), $"revision {record.Key}");
            }
            else if (pinned.Found)
            {
                var places = record.ToLookup(i => RowCache.HashOf(wanted[i].Key.Span));
                found += Undamaged.Read(pinned.Bytes, bytes => Take(bytes, keyspace, wanted, places, values), $"revision {record.Key}");
            }
        }

        return found;
    }

    /// <summary>Reads only the parts that can have the keys.</summary>
    private static int TakeBulk(
        View view, ReadOnlySpan<byte> bytes, KeyspaceId keyspace, IReadOnlyList<WantedValue> wanted, IEnumerable<int> inOrder,
        byte[]?[] values)
    {
        var record = RecordView.Parse(bytes);
        var found = 0;
        using var changes = new MutationCursor(view, record);
        foreach (var i in record.Header.Keyspace == keyspace && view.HasChangesOf(record) ? inOrder : [])
        {
            changes.SkipTo(wanted[i].Key.Span);
            var rest = new ByteReader(changes.RestOfPart);
            if (rest.Remaining > 0 && MutationFormat.Read(ref rest) is { IsPut: true } put && put.Key.SequenceEqual(wanted[i].Key.Span)
                && wanted[i].Stub.Matches(put.Value))
            {
                values[i] = put.Value.ToArray();
                found++;
            }
        }

        return found;
    }

    /// <param name="places">Of the values that are wanted from this record, by a hash of their key.</param>
    private static int Take(ReadOnlySpan<byte> bytes, KeyspaceId keyspace, IReadOnlyList<WantedValue> wanted, ILookup<ulong, int> places, byte[]?[] values)
    {
        var record = RecordView.Parse(bytes);
        if (record.Header.Keyspace != keyspace)
        {
            return 0;
        }

        var found = 0;
        var reader = new ByteReader(record.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            foreach (var i in mutation.IsPut ? places[RowCache.HashOf(mutation.Key)] : [])
            {
                if (values[i] is null && mutation.Key.SequenceEqual(wanted[i].Key.Span) && wanted[i].Stub.Matches(mutation.Value))
                {
                    values[i] = mutation.Value.ToArray();
                    found++;
                }
            }
        }

        return found;
    }
}
