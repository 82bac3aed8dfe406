using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Which rows of one View are stubs in the snapshot for one receiver: those whose values it does not keep, and those whose values the source lacks. Immutable.
/// Its members throw <see cref="StorageException"/>.
/// </summary>
internal sealed class SnapshotStubs
{
    /// <summary>The keyspaces in which the receiver does not keep every value.</summary>
    private readonly Dictionary<KeyspaceId, KeptSlots> _sharded;

    private SnapshotStubs(Dictionary<KeyspaceId, KeptSlots> sharded, long estimatedBytes) => (_sharded, EstimatedBytes) = (sharded, estimatedBytes);

    /// <summary>The first rows of a keyspace.</summary>
    /// <param name="IsWhole">True if it has no others.</param>
    /// <param name="SentBytes">Their size in the snapshot.</param>
    /// <param name="StubbedBytes">Their size for a receiver that owns nothing.</param>
    private readonly record struct Sample(KeyspaceId Keyspace, bool IsWhole, bool HasStub, int Rows, long SentBytes, long StubbedBytes);

    /// <summary>About the size of the rows that are sent.</summary>
    public long EstimatedBytes { get; }

    /// <summary>The table that a receiver will follow once it has this View; null if it will have none, and so is to be a full copy.</summary>
    public static ShardMap? TableOf(View view, RegionName region, NodeId node, Subscription wanted) =>
        wanted.Includes(ShardTable.Keyspace) && ShardMap.Read(view, region, node) is { Problem: null } map && map.Revision != Revision.None ? map : null;

    /// <summary>Null if no row of the snapshot would be a stub.</summary>
    /// <param name="sampleBytes">About the most that is read.</param>
    public static SnapshotStubs? For(View view, SnapshotSelection selection, ShardMap receiver, int sampleBytes)
    {
        var (share, rollouts) = (ShareOf(receiver), RolloutPolicies.In(view));
        var sharded = selection.Keyspaces.Select(keyspace => (keyspace.Id, Kept: receiver.In(keyspace.Id, keyspace.Name, rollouts)))
            .Where(keyspace => share < 1 && !keyspace.Kept.IsAll).ToDictionary(keyspace => keyspace.Id, keyspace => keyspace.Kept);
        if (sharded.Count == 0 && !view.Progress.HasStubs)
        {
            return null;
        }

        var each = sampleBytes / Math.Max(1, selection.Keyspaces.Count);
        var samples = selection.Keyspaces.Select(keyspace => Take(view, keyspace.Id, sharded.GetValueOrDefault(keyspace.Id), each)).ToList();
        return sharded.Count == 0 && samples.TrueForAll(sample => sample is { IsWhole: true, HasStub: false })
            ? null
            : new(sharded, Estimate(view, selection, samples, sharded, share));
    }

    /// <summary>
    /// True if the source lacks values of these keyspaces. Only their first rows are read: for the others the source's own table decides. It does not tell of
    /// stubs that the mover has yet to fill, so <see cref="SnapshotBlock"/> checks every row too.
    /// </summary>
    public static bool AreIn(View view, SnapshotSelection selection, ShardMap own, int sampleBytes)
    {
        var (each, keepsAll) = (sampleBytes / Math.Max(1, selection.Keyspaces.Count), ShareOf(own) >= 1);
        var rollouts = RolloutPolicies.In(view);
        return selection.Keyspaces.Any(keyspace => Take(view, keyspace.Id, default, each) is var sample
            && (sample.HasStub || (!sample.IsWhole && !keepsAll && !own.In(keyspace.Id, keyspace.Name, rollouts).IsAll)));
    }

    private static double ShareOf(ShardMap map) => Enumerable.Range(0, Limits.SlotCount).Count(map.Keeps) / (double)Limits.SlotCount;

    private static Sample Take(View view, KeyspaceId keyspace, KeptSlots kept, int maxBytes)
    {
        var (start, end) = (KeptRows.KeyOf(keyspace, default), KeptRows.KeyOf(new(keyspace.Value + 1), default));
        var (hasStub, count, read, sent, stubbed) = (false, 0, 0L, 0L, 0L);
        using var rows = new DbIterator(view, ColumnFamily.Data, start, end, fillsCache: false);
        var more = rows.Seek(start);
        for (; more && read <= maxBytes; more = rows.Next())
        {
            var key = rows.Key[StorageKeys.KeyspaceBytes..];
            var row = DataRow.Parse(rows.Value);
            var (whole, stub) = (rows.Key.Length + rows.Value.Length, rows.Key.Length + DataRow.SizeOfStub(row.ExpiresAt, row.Metadata));
            hasStub |= row.IsStub;
            count++;
            read += whole;
            sent += kept.WantsStub(key, row.ValueLength, row.IsReference) ? stub : whole;
            stubbed += Stub.MayReplace(key, row.ValueLength, row.IsReference) ? stub : whole;
        }

        return new(keyspace, !more, hasStub, count, sent, stubbed);
    }

    /// <summary>
    /// The first rows say little of the sizes of later values. So the receiver's share is taken of the files, and the rest by the number of rows: that way an
    /// edge is never asked for the disk space of values.
    /// </summary>
    private static long Estimate(View view, SnapshotSelection selection, List<Sample> samples, Dictionary<KeyspaceId, KeptSlots> sharded, double share)
    {
        var large = samples.Where(sample => !sample.IsWhole).ToLookup(sample => sharded.ContainsKey(sample.Keyspace));
        var sum = samples.Where(sample => sample.IsWhole).Sum(sample => sample.SentBytes);
        if (large.Count == 0)
        {
            return sum;
        }

        var whole = SnapshotSelection.StoredBytes(view, [.. large[false].Select(sample => sample.Keyspace)]);
        var stored = SnapshotSelection.StoredBytes(view, [.. large[true].Select(sample => sample.Keyspace)]);
        var unsorted = selection.UnsortedBytes(view);
        if (!large.Contains(true))
        {
            return sum + whole + unsorted;
        }

        stored += unsorted;
        var rowBytes = large[true].Sum(sample => sample.StubbedBytes) / (double)large[true].Sum(sample => sample.Rows);
        var stubs = Math.Min(stored, rowBytes * view.Database.Property(ColumnFamily.Data, "rocksdb.estimate-num-keys"));
        return sum + whole + (long)((share * stored) + ((1 - share) * stubs));
    }

    /// <summary>A row of <see cref="SnapshotSection.Rows"/> as it is sent: itself, or a stub in <paramref name="scratch"/>.</summary>
    public ReadOnlySpan<byte> ToSend(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ByteWriter scratch)
    {
        if (!_sharded.TryGetValue(new(BinaryPrimitives.ReadUInt32BigEndian(key)), out var kept))
        {
            return value;
        }

        var row = DataRow.Parse(value);
        if (row.IsStub || !kept.WantsStub(key[StorageKeys.KeyspaceBytes..], row.ValueLength, row.IsReference))
        {
            return value;
        }

        scratch.Clear();
        row.ToStub().WriteTo(scratch);
        return scratch.WrittenSpan;
    }

    /// <summary>For a snapshot that was received: a node reads the table and the rights from its own rows, and cannot wait for their values.</summary>
    public static void CheckSystemKeyspaces(View view)
    {
        foreach (var state in view.Progress.HasStubs ? StoreChecks.States(view) : [])
        {
            if (state.Id != KeyspaceId.Catalog && state.Name.Value.StartsWith("quicksilver.", StringComparison.Ordinal) && Take(view, state.Id, default, int.MaxValue).HasStub)
            {
                throw new StorageException(StorageFault.Corrupt, $"The snapshot has a stub in '{state.Name}', which is never sharded.");
            }
        }
    }
}
