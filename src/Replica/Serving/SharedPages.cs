using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Which rows a page has.</summary>
/// <param name="After">The last key of the page before it; the default for the first page.</param>
internal readonly record struct PageRange(KeyspaceId Keyspace, Key Prefix, Key After, int Limit);

/// <summary>A compressed page of a scan, which never changes.</summary>
/// <param name="Chain">That of its keyspace at <paramref name="Position"/>.</param>
/// <param name="ReadAt">A timestamp.</param>
internal sealed record SharedPage(byte[] Rows, int RawLength, Payload Cursor, LogPosition Position, ChainHash Chain, long ReadAt);

/// <summary>
/// The pages that this node has sent to loading readers lately. It drops the oldest ones beyond its limit, and each one after
/// <see cref="MaxAge"/>. Safe for concurrent use.
/// </summary>
internal sealed class SharedPages(long maxBytes, TimeProvider time)
{
    public static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(2);

    /// <summary>What a slot takes beside its page: two keys and a cursor, at their usual size.</summary>
    private const int SlotBytes = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<PageRange, Slot> _slots = [];
    private readonly Queue<Slot> _byAge = [];
    private ITimer? _expiry;
    private long _reads;

    /// <summary>A sixteenth of the heap, and at most 128 MiB.</summary>
    public static long DefaultMaxBytes => Math.Min(128L << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16);

    public long Bytes { get; private set; }

    /// <summary>How many pages were read from the store.</summary>
    public long Reads => Volatile.Read(ref _reads);

    public Slot SlotOf(PageRange range)
    {
        lock (_gate)
        {
            if (!_slots.TryGetValue(range, out var slot))
            {
                _slots[range] = slot = new(range, time.GetTimestamp());
                _byAge.Enqueue(slot);
                Resize(slot, 0);
                _expiry ??= StartTimer();
            }

            return slot;
        }
    }

    /// <summary>The caller holds the lock of the slot.</summary>
    public void Keep(Slot slot, SharedPage page)
    {
        lock (_gate)
        {
            (slot.Page, _reads) = (page, _reads + 1);
            if (_slots.GetValueOrDefault(slot.Range) == slot)
            {
                Resize(slot, page.Rows.Length + page.Cursor.Length);
            }
        }
    }

    private void Resize(Slot slot, int pageBytes)
    {
        var bytes = SlotBytes + slot.Range.Prefix.Span.Length + slot.Range.After.Span.Length + pageBytes;
        (Bytes, slot.Bytes) = (Bytes + bytes - slot.Bytes, bytes);
        DropOldest();
    }

    private void DropOldest()
    {
        while (_byAge.TryPeek(out var oldest) && (Bytes > maxBytes || time.GetElapsedTime(oldest.AddedAt) >= MaxAge))
        {
            _slots.Remove(_byAge.Dequeue().Range);
            Bytes -= oldest.Bytes;
        }
    }

    /// <summary>The timer runs only while there are pages, so it needs no owner that stops it.</summary>
    private ITimer StartTimer()
    {
        using var suppressed = ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow();
        return time.CreateTimer(_ => Expire(), null, MaxAge / 4, MaxAge / 4);
    }

    private void Expire()
    {
        lock (_gate)
        {
            DropOldest();
            if (_byAge.Count == 0)
            {
                _expiry?.Dispose();
                _expiry = null;
            }
        }
    }

    /// <summary>The place of one page. Whoever reads or replaces the page locks the slot.</summary>
    public sealed class Slot(PageRange range, long addedAt)
    {
        public PageRange Range => range;

        public long AddedAt => addedAt;

        public SharedPage? Page { get; set; }

        public int Bytes { get; set; }
    }
}
