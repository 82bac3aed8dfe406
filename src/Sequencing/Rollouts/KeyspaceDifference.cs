using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The mutations that make one keyspace of a View equal to another, in key order. A key gets the time that it has left to live.
/// Neither its renewal nor its expiry is a difference: see <see cref="CopyLifetimes"/>.
/// </summary>
internal sealed class KeyspaceDifference(View view, KeyspaceId source, KeyspaceId target)
{
    /// <summary>Of the mutations of one transaction. The rest is for its header and its condition.</summary>
    public const int MaxBytes = Limits.MaxTransactionBytes - 1_024;

    /// <summary>More than the format adds to a mutation.</summary>
    private const int OverheadBytes = 16;

    /// <summary>Null if times to live are not copied.</summary>
    private readonly CopyLifetimes? _lifetimes = CopyLifetimes.Of(view, source);

    /// <summary>The first key that has not been returned.</summary>
    private byte[] _from = [];

    public bool IsAtEnd { get; private set; }

    /// <summary>From which the times to live of the mutations count; null for the time of the View.</summary>
    public ILogClock? Clock { get; init; }

    /// <summary>True if a renewal is a difference too, because the writers' keyspace will not be there to tell of it.</summary>
    public bool WithRenewals { get; init; }

    /// <summary>True if only what means something to readers is a difference.</summary>
    public bool IgnoresMarks { get; init; }

    /// <summary>If set, it replaces <see cref="Clock"/>, because all times to live of a bulk transaction count from its start.</summary>
    public LogTime? At { get; init; }

    private LogTime Now => At ?? Clock?.Now ?? view.Progress.LogTime;

    /// <summary>Reads until it knows whether the rest fits one revision, with the transactions that the hub's feature level has.</summary>
    public bool FitsOneRevision()
    {
        if (view.Progress.FeatureLevel < FeatureLevels.BulkTransactions)
        {
            Read();
            return IsAtEnd;
        }

        TransactionSize size = default;
        while (!IsAtEnd && size.FitsBulk)
        {
            Read().ForEach(mutation => size.Add(mutation));
        }

        return size.FitsBulk;
    }

    /// <summary>The next mutations: at least one if there is any, and as many as fit a transaction and these limits.</summary>
    public List<Mutation> Read(int maxCount = Limits.MaxMutations, int maxBytes = MaxBytes)
    {
        var (mutations, bytes, largeBytes) = (new List<Mutation>(), 0L, 0L);
        using var wanted = new RowCursor(view, source, default, default, default, fillsCache: false);
        using var present = new RowCursor(view, target, default, default, default, fillsCache: false);
        var (hasWanted, hasPresent) = (Visible(wanted, wanted.Seek(_from)), Visible(present, present.Seek(_from)));
        while (hasWanted || hasPresent)
        {
            var order = !hasPresent ? -1 : !hasWanted ? 1 : wanted.Key.SequenceCompareTo(present.Key);
            if (order < 0 ? !IsEnding(wanted.Key, wanted.Row)
                : order > 0 ? !IsEnding(present.Key, present.Row)
                : !AreEqual(wanted.Row, present.Row) || !EndAlike(wanted.Key, wanted.Row, present.Row))
            {
                var mutation = order > 0 ? Mutation.Delete(Key.From(present.Key)) : PutOf(Key.From(wanted.Key), wanted.Row);
                (bytes, largeBytes) = (bytes + SizeOf(mutation), largeBytes + mutation.LargeBytes);
                if (mutations.Count > 0 && (mutations.Count == maxCount || bytes > maxBytes || largeBytes > Limits.MaxLargeValueBytes))
                {
                    _from = mutation.Key.Span.ToArray();
                    return mutations;
                }

                mutations.Add(mutation);
            }

            hasWanted = order <= 0 ? Visible(wanted, wanted.Next()) : hasWanted;
            hasPresent = order >= 0 ? Visible(present, present.Next()) : hasPresent;
        }

        IsAtEnd = true;
        return mutations;
    }

    /// <summary>The mutation that gives a key the content that it has in the source.</summary>
    public Mutation Read(Key key)
    {
        using var row = view.Get(source, key.Span);
        return row.Found ? PutOf(key, row.Row) : Mutation.Delete(key);
    }

    /// <summary>Whether one key is part of the difference.</summary>
    public bool Has(Key key)
    {
        using var wanted = view.Get(source, key.Span);
        using var present = view.Get(target, key.Span);
        return (wanted.Found, present.Found) switch
        {
            (true, true) => !AreEqual(wanted.Row, present.Row) || !EndAlike(key.Span, wanted.Row, present.Row),
            (true, false) => !IsEnding(key.Span, wanted.Row),
            (false, var isPresent) => isPresent && !IsEnding(key.Span, present.Row),
        };
    }

    /// <summary>The head and the parts of a large value that the target lacks, in the order in which they must be committed.</summary>
    public IEnumerable<Mutation> PartsFor(Mutation put)
    {
        var value = ValueReference.Read(put.Value.Span);
        if (!TargetHas(ValueKeys.HeadOf(value.Id)))
        {
            yield return Mutation.PutHead(value.Id, put.Key, value.LengthBytes);
        }

        foreach (var part in Enumerable.Range(0, value.PartCount).Where(part => !TargetHas(ValueKeys.PartOf(value.Id, part))))
        {
            yield return Mutation.PutPart(value.Id, part, put.Key, ReadPart(ValueKeys.PartOf(value.Id, part)));
        }
    }

    public static int SizeOf(in Mutation mutation) => mutation.Key.Span.Length + mutation.Metadata.Length + mutation.Value.Length + OverheadBytes;

    private bool TargetHas(Key key)
    {
        using var row = view.GetOnce(target, key.Span);
        return row.Found;
    }

    private byte[] ReadPart(Key key)
    {
        using var row = view.GetOnce(source, key.Span);
        return row.Found ? row.Row.Value.ToArray() : throw new StorageException(StorageFault.Corrupt, "A part of a large value is missing.");
    }

    /// <summary>Moves past the rows of large values; false at the end.</summary>
    private static bool Visible(in RowCursor cursor, bool isAtRow) => isAtRow && (!ValueKeys.Include(cursor.Key) || cursor.LeaveParts());

    /// <summary>A deletion if the time of the row is over.</summary>
    private Mutation PutOf(Key key, in DataRow row)
    {
        var (end, now) = (_lifetimes?.EndOf(key.Span, row) ?? LogTime.None, Now);
        return end != LogTime.None && end <= now ? Mutation.Delete(key) : CopyLifetimes.PutOf(key, row, end, now);
    }

    /// <summary>True for a row that only one side has because the copies do not lose an expired key at the same moment.</summary>
    private bool IsEnding(ReadOnlySpan<byte> key, in DataRow row)
    {
        if (_lifetimes is null || row.ExpiresAt == LogTime.None)
        {
            return false;
        }

        // While staging begins, the writers' keyspace lacks keys that have not expired.
        var now = Now;
        var isOver = _lifetimes.WrittenEndOf(key) is { } written
            ? written != LogTime.None && written <= now
            : _lifetimes.Staged.State.Phase != RolloutPhase.Preparing;
        return _lifetimes.EndOf(key, row).Value <= now.Value + (isOver ? CopyLifetimes.DriftMilliseconds : 0);
    }

    private bool EndAlike(ReadOnlySpan<byte> key, in DataRow wanted, in DataRow present)
    {
        if (_lifetimes is null || wanted.ExpiresAt == present.ExpiresAt)
        {
            return true;
        }

        if (wanted.ExpiresAt == LogTime.None)
        {
            // Below feature level 6 a write passed the rings without its time to live. A discard must not make it permanent.
            return target == _lifetimes.Next && present.Revision.Value <= _lifetimes.Staged.State.Finished;
        }

        return present.ExpiresAt != LogTime.None && !(WithRenewals && wanted.ExpiresAt > present.ExpiresAt)
            && Math.Abs(_lifetimes.EndOf(key, wanted).Value - _lifetimes.EndOf(key, present).Value) <= CopyLifetimes.DriftMilliseconds;
    }

    private ReadOnlySpan<byte> Compared(ReadOnlySpan<byte> metadata) => IgnoresMarks ? ApplyMarks.Without(metadata) : metadata;

    private bool AreEqual(in DataRow one, in DataRow other) =>
        one.IsReference == other.IsReference && Compared(one.Metadata).SequenceEqual(Compared(other.Metadata)) && (one.IsReference
            ? ValueReference.Read(one.Value).HasContentOf(ValueReference.Read(other.Value))
            : one.Value.SequenceEqual(other.Value));
}
