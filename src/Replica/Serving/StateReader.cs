using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Reads a View into the packed blocks of answers. Every answer stays within its budget and one row.</summary>
internal static class StateReader
{
    private const int MaxKeptScanBytes = 256 << 10;

    /// <summary>The buffer of the last scan of this thread. Growing a new one takes several times the memory of the page.</summary>
    [ThreadStatic]
    private static ByteWriter? t_scanned;

    /// <summary>Rows of a multi-read; what does not fit the budget is marked to be asked for again, but the first row always fits.</summary>
    /// <param name="stubs">Null if the View has none. A row whose value it lacks is marked as deferred.</param>
    public static GetManyAnswer GetMany(NodeContext node, View view, KeyspaceId keyspace, GetManyRequest request, StubRead? stubs = null)
    {
        var reader = new ByteReader(request.Keys.Span);
        var count = ReadBlocks.ReadKeyCount(ref reader);
        var rows = new ByteWriter(Math.Min(64 * 1024, 64 + (count * 128)));
        rows.WriteVarint(count);
        var (found, deferredBytes) = (0, 0);
        using var get = MultiGet.Rent();
        for (var left = count; left > 0;)
        {
            get.Clear();
            for (var i = Math.Min(left, MultiGet.Capacity); i > 0; i--)
            {
                get.Add(keyspace, ReadBlocks.ReadKey(ref reader));
            }

            left -= get.Count;
            get.Execute(view);
            stubs?.OnCached(get.CountResolved());
            found += Pack(get, view, stubs, rows, found > 0, ref deferredBytes);
            if (rows.Length + deferredBytes > Limits.MaxRowsBytes || get.HasPutOff)
            {
                for (; left > 0; left--)
                {
                    ReadBlocks.ReadKey(ref reader);
                    ReadBlocks.WriteWithout(rows, RowState.AskAgain);
                }
            }
        }

        reader.ExpectEnd();
        node.Reads.Add(stubs?.IsFirstRun == false ? 0 : count);

        // A row that was found proves its keyspace; only a read that found nothing has to ask whether there is one.
        // Not so on the hub, which keeps the rows of deleted keyspaces, nor on a node with a subscription: one that is being added may have rows already.
        return (found == 0 || !view.RowsProveKeyspaces) && keyspace != KeyspaceId.Catalog
            && (view.Progress.Subscription.IsAll ? !view.HasKeyspace(keyspace) : view.FindKeyspace(keyspace) is null)
            ? new(Missing(view), node.Answer(view.Progress), default, MissingProblem(view, request.Requirement))
            : new(ReadStatus.Ok, node.Rings.AnswerGet(view, keyspace, request.Requirement), new(rows.WrittenMemory), null);
    }

    private static ReadStatus Missing(View view) => view.Progress.Subscription.IsAll ? ReadStatus.KeyspaceNotFound : ReadStatus.KeyspaceNotHeld;

    /// <summary>A principal may not know of all keyspaces that are here.</summary>
    private static string? MissingProblem(View view, in ReadRequirement requirement) => view.Progress.Subscription.IsAll || requirement.OnBehalf is not null
        ? null
        : $"It replicates only {view.Progress.Subscription} (Quicksilver:Keyspaces)";

    /// <param name="deferredBytes">What the rows with missing values will take of the budget.</param>
    private static int Pack(MultiGet get, View view, StubRead? stubs, ByteWriter rows, bool hasRow, ref int deferredBytes)
    {
        var found = 0;
        for (var i = 0; i < get.Count; i++)
        {
            if (!get.TryGetRow(i, out var row))
            {
                ReadBlocks.WriteWithout(rows, get.IsPutOff(i) ? RowState.AskAgain : RowState.Absent);
            }
            else if ((hasRow || found > 0) && rows.Length + deferredBytes + row.ValueLength + row.Metadata.Length > Limits.MaxRowsBytes)
            {
                ReadBlocks.WriteWithout(rows, RowState.AskAgain);
            }
            else if (row.IsStub && !Required(stubs).TryResolve(view, get.KeyOf(i), ref row))
            {
                ReadBlocks.WriteWithout(rows, RowState.Deferred);
                deferredBytes += row.ValueLength + row.Metadata.Length;
                found++;
            }
            else
            {
                ReadBlocks.WriteFound(rows, new(row.Revision, view.ToWall(row.ExpiresAt), row.Metadata, row.Value, row.IsReference));
                found++;
            }
        }

        return found;
    }

    /// <summary>Throws for a stub in a store that should have none.</summary>
    public static StubRead Required(StubRead? stubs) => stubs ?? throw new StorageException(StorageFault.Corrupt, "A row is a stub, but this node keeps every value.");

    /// <summary>Answers a scan with <see cref="ScanFlags.Size"/>.</summary>
    public static ScanAnswer Measure(NodeContext node, View view, KeyspaceId keyspace, ScanRequest request, AccessScope readable)
    {
        if (view.FindKeyspace(keyspace) is not { } state)
        {
            return new(Missing(view), node.Answer(view.Progress), default, default, MissingProblem(view, request.Requirement));
        }

        var asked = request.Prefix.Memory;
        var prefixes = readable.Include(asked.Span) ? [asked] : readable.Disjoint().FindAll(prefix => prefix.Span.StartsWith(asked.Span));
        long work = KeyspaceCounter.StepWork;
        var size = node.Sizes.Measure(view, state, prefixes, ref work);
        return new(ReadStatus.Ok, node.Rings.Answer(view, keyspace, request.Requirement), new(size.ToBytes()), default, null);
    }

    /// <summary>One page of rows. The request's bounds and cursor were checked.</summary>
    public static ScanAnswer Scan(
        NodeContext node, View view, KeyspaceId keyspace, ScanRequest request, ReadOnlySpan<byte> after, StubRead? stubs = null,
        AccessScope? shown = null, int maxBytes = Limits.MaxBatchBytes)
    {
        if (view.FindKeyspace(keyspace) is null && keyspace != KeyspaceId.Catalog)
        {
            return new(Missing(view), node.Answer(view.Progress), default, default, MissingProblem(view, request.Requirement));
        }

        var isReverse = (request.Flags & ScanFlags.Reverse) != 0;
        var rows = t_scanned ?? new ByteWriter(256);
        t_scanned = null;
        var count = 0;
        long read = 0;
        long elsewhere = 0;
        long stubbed = 0;
        ReadOnlyMemory<byte> cursor = default;
        Span<byte> last = stackalloc byte[Limits.MaxKeyBytes];
        var lastLength = 0;
        var (from, to) = Bounds(request, after, isReverse);
        using var walk = view.OpenRows(keyspace, request.Prefix.Span, from, to);
        for (var more = isReverse ? walk.SeekLast([]) : walk.Seek([]); more; more = isReverse ? walk.Previous() : walk.Next())
        {
            var key = walk.Key;
            if (ValueKeys.Include(key))
            {
                if (!(isReverse ? walk.LeavePartsBackwards() : walk.LeaveParts()))
                {
                    break;
                }

                key = walk.Key;
            }

            if (shown?.Include(key) == false)
            {
                continue;
            }

            var whole = walk.Row;
            var row = Asked(view, request.Flags, whole);
            var stubBytes = whole.IsStub && (request.Flags & ScanFlags.KeysOnly) == 0 ? whole.ValueLength : 0;
            var isFull = count == request.Limit || read >= Limits.MaxReadBytes
                || (count > 0 && rows.Length + row.Stored.Length + stubBytes + row.Metadata.Length + elsewhere + row.ElsewhereBytes > maxBytes);
            if (!isFull && stubBytes > 0)
            {
                var lacked = Required(stubs).HasMissing;
                if (stubs!.TryResolve(view, key, ref whole))
                {
                    row = Asked(view, request.Flags, whole);
                }
                else if (stubs.IsImpatient && !lacked && count > 0)
                {
                    stubs.ForgetMissing();
                    isFull = true;
                }
                else
                {
                    // The page is made again when the values have come.
                    elsewhere += stubBytes;
                }
            }

            if (isFull)
            {
                var seen = ScanContinuation.SeenIn(view, keyspace);
                cursor = ScanCursor.Encode(view.Progress.Cluster, keyspace, request, last[..lastLength], seen);
                break;
            }

            ReadBlocks.WriteScanned(rows, key, row);
            key.CopyTo(last);
            lastLength = key.Length;
            elsewhere += row.ElsewhereBytes;
            stubbed += stubBytes;
            count++;
            read += key.Length + whole.ValueLength + whole.Metadata.Length;
        }

        stubs?.OnPage(request.Cursor.Span, stubbed, cursor.Span);
        node.Reads.Add(stubs?.IsFirstRun == false ? 0 : count);
        var block = new ByteWriter(rows.Length + 5);
        block.WriteVarint(count);
        block.WriteRaw(rows.WrittenSpan);
        t_scanned = rows.Length <= MaxKeptScanBytes ? rows : null;
        rows.Clear();
        return new(ReadStatus.Ok, node.Rings.Answer(view, keyspace, request.Requirement), new(block.WrittenMemory), new(cursor), null);
    }

    /// <summary>What of a row the scan asks for; of a stub without the value.</summary>
    private static RowContent Asked(View view, ScanFlags flags, DataRow row)
    {
        var isKeysOnly = (flags & ScanFlags.KeysOnly) != 0;
        var hasMetadata = !isKeysOnly || (flags & ScanFlags.WithMetadata) != 0;
        return new(
            row.Revision, view.ToWall(row.ExpiresAt), hasMetadata ? row.Metadata : default,
            isKeysOnly || row.IsStub ? default : row.Value, !isKeysOnly && row.IsReference);
    }

    /// <summary>What of the range of the scan is left for this page: a cursor bounds it from below, or from above where it goes backwards.</summary>
    private static (byte[] From, byte[] To) Bounds(ScanRequest request, ReadOnlySpan<byte> after, bool isReverse)
    {
        var start = request.Start.Span;
        var end = request.End.Span;
        if (after.IsEmpty)
        {
            return (start.ToArray(), end.ToArray());
        }

        if (isReverse)
        {
            return (start.ToArray(), (end.IsEmpty || after.SequenceCompareTo(end) < 0 ? after : end).ToArray());
        }

        // The least key above: the same with a zero behind.
        return (after.SequenceCompareTo(start) >= 0 ? [.. after, 0] : start.ToArray(), end.ToArray());
    }
}
