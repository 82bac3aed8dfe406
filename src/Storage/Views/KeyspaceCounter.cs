using System.Collections.Concurrent;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Counts the keys and bytes of keyspaces (docs/internals/design/imports.md). Each call does a bounded amount of work, and continues
/// where the last one has stopped. A result stays exact until its keyspace changes. Safe for concurrent use.
/// </summary>
internal sealed class KeyspaceCounter(TimeProvider time)
{
    /// <summary>The work of one request. A row counts as 1, and once more for each <see cref="BytesPerWork"/>.</summary>
    public const int StepWork = 50_000;

    /// <summary>A count that takes less work is not remembered.</summary>
    public const int SmallWork = 1_000;

    private const int BytesPerWork = 512;
    private const int MaxRemembered = 4_096;

    /// <summary>A long count serves as an estimate for this time per unit of its work, so a changing keyspace is not counted without pause.</summary>
    private static readonly TimeSpan LifePerWork = TimeSpan.FromMicroseconds(5);

    private readonly ConcurrentDictionary<(HistoryId, KeyspaceId, Key Prefix), (Count? Done, Count? Running)> _counts = new();

    /// <param name="Version">The chain of the keyspace that all rows are from; null if it has changed during the count.</param>
    /// <param name="Next">The first key that is not counted yet; null if the count is complete.</param>
    private sealed record Count(ChainHash? Version, long StartedAt, long FileBytes, byte[]? Next, long Keys = 0, long Bytes = 0, long Work = 0);

    /// <summary>Throws <see cref="StorageException"/>.</summary>
    /// <param name="prefixes">None of them covers another.</param>
    /// <param name="work">What the call may do; what it has done is subtracted. Each prefix may take <see cref="SmallWork"/> anyway.</param>
    public MeasuredSize Measure(View view, KeyspaceState keyspace, IEnumerable<ReadOnlyMemory<byte>> prefixes, ref long work)
    {
        var size = MeasuredSize.Empty;
        foreach (var prefix in prefixes)
        {
            size = size.Add(MeasurePrefix(view, keyspace, prefix.IsEmpty ? default : Key.From(prefix.Span), ref work));
        }

        return size;
    }

    private MeasuredSize MeasurePrefix(View view, KeyspaceState keyspace, Key prefix, ref long work)
    {
        var name = (view.Position.History, keyspace.Id, prefix);
        var (done, running) = _counts.GetValueOrDefault(name);
        var known = done is null ? (MeasuredSize?)null : Describe(done, keyspace);
        if (known is { IsExact: true })
        {
            return known.Value;
        }

        var allowed = Math.Clamp(work, SmallWork, StepWork);
        var fileBytes = view.EstimateBytes(keyspace.Id, prefix.Span);

        // A recent count is used again, unless a first step shows that the keyspace has become small.
        var isRecent = known is { IsCounting: false };
        if (running is null || isRecent || (running.Version != keyspace.Chain && running.Work < allowed))
        {
            running = new(keyspace.Chain, time.GetTimestamp(), fileBytes, Next: []);
        }

        var count = Continue(view, keyspace, prefix, running, allowed);
        work -= count.Work - running.Work;
        if (isRecent && count.Next is not null)
        {
            return known!.Value;
        }

        if (count.Work < SmallWork)
        {
            _counts.TryRemove(name, out _);
        }
        else
        {
            if (_counts.Count >= MaxRemembered)
            {
                _counts.Clear();
            }

            _counts[name] = count.Next is null ? (count, null) : (done, count);
        }

        return count.Next is null ? Describe(count, keyspace) : Estimate(view, keyspace.Id, prefix, done, count, fileBytes);
    }

    private MeasuredSize Describe(Count done, KeyspaceState keyspace)
    {
        var isExact = done.Version == keyspace.Chain;
        var isRecent = done.Work > StepWork && time.GetElapsedTime(done.StartedAt) < done.Work * LifePerWork;
        return new(done.Keys, done.Bytes, isExact, IsCounting: !isExact && !isRecent);
    }

    private static Count Continue(View view, KeyspaceState keyspace, Key prefix, Count count, long allowed)
    {
        var (keys, bytes, work) = (count.Keys, count.Bytes, 0L);
        byte[]? next = null;
        using var rows = new RowCursor(view, keyspace.Id, prefix.Span, count.Next, default, fillsCache: false);
        for (var more = rows.Seek([]); more && (!ValueKeys.Include(rows.Key) || rows.LeaveParts()); more = rows.Next())
        {
            if (work >= allowed)
            {
                next = rows.Key.ToArray();
                break;
            }

            var row = rows.Row;
            keys++;
            bytes += rows.Key.Length + row.Metadata.Length + (row.IsReference ? ValueReference.Read(row.Value).LengthBytes : row.ValueLength);
            work += 1 + (row.SizeBytes / BytesPerWork);
        }

        var version = count.Version == keyspace.Chain ? count.Version : null;
        return count with { Version = version, Next = next, Keys = keys, Bytes = bytes, Work = count.Work + work };
    }

    /// <summary>The last count if the files have kept their size. Otherwise the running count, scaled by its share of the files.</summary>
    private static MeasuredSize Estimate(View view, KeyspaceId keyspace, Key prefix, Count? done, Count running, long fileBytes)
    {
        if (done is not null && done.Keys >= running.Keys && Math.Abs(fileBytes - done.FileBytes) <= done.FileBytes / 4)
        {
            return new(done.Keys, done.Bytes, IsExact: false, IsCounting: true);
        }

        var counted = view.Database.ApproximateBytes(ColumnFamily.Data, KeptRows.KeyOf(keyspace, prefix.Span), KeptRows.KeyOf(keyspace, running.Next));

        // With less than a byte for each row, the counted rows are not in the files yet.
        var scale = counted > running.Keys ? Math.Max(1, fileBytes / (double)counted) : 1;
        return new((long)(running.Keys * scale), (long)(running.Bytes * scale), IsExact: false, IsCounting: true);
    }
}
