using System.IO.Hashing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Limits what one scan or watch adds to the <see cref="ValueCache"/> to one generation. So routes, flags and settings are
/// cached, and an export does not evict what is read often. Its counts are hints: a lost one changes only what is cached. Safe
/// for concurrent use.
/// </summary>
internal sealed class CacheAdmission(NodeStore store)
{
    /// <summary>Most pages, and most watches, that are remembered. Then all are forgotten.</summary>
    private const int MaxEntries = 4_096;

    private readonly Lock _gate = new();

    // By the hash of a cursor: the bytes behind the stubs of the pages before it. Scans of the same range share these entries.
    private readonly Dictionary<ulong, long> _scanned = [];
    private readonly Dictionary<(HistoryId, KeyspaceId, ulong Prefixes), Watched> _watched = [];

    /// <summary>All watches of the same prefixes. Its fields are guarded by <see cref="Gate"/>.</summary>
    private sealed class Watched
    {
        public Lock Gate { get; } = new();

        public Revision CachedUpTo { get; set; }

        public long Bytes { get; set; }
    }

    private long MaxBytes => store.Cache.MaxBytes / ValueCache.Generations;

    /// <summary>True if the values of a page are to be cached. False also for a scan that began at another node.</summary>
    /// <param name="cursor">Of the request; empty for the first page.</param>
    /// <param name="bytes">
    /// Of the values behind all stubs of the page, cached or not: a repeated export must not add another generation.
    /// </param>
    /// <param name="next">The cursor of the answer.</param>
    public bool AdmitPage(ReadOnlySpan<byte> cursor, long bytes, ReadOnlySpan<byte> next)
    {
        lock (_gate)
        {
            long before = 0;
            if ((!cursor.IsEmpty && !_scanned.TryGetValue(XxHash3.HashToUInt64(cursor), out before)) || before + bytes > MaxBytes)
            {
                return false;
            }

            if (!next.IsEmpty)
            {
                Add(_scanned, XxHash3.HashToUInt64(next), before + bytes);
            }

            return true;
        }
    }

    /// <summary>
    /// Caches the values that a watch delivers. Its application loads them at its next start, when the change log may no longer have them.
    /// Throws <see cref="StorageException"/>.
    /// </summary>
    public void OnWatched(View view, KeyspaceId keyspace, WatchRequest request, WatchAnswer answer)
    {
        var prefixes = XxHash3.HashToUInt64(request.MorePrefixes.Span, (long)XxHash3.HashToUInt64(request.Prefix.Span));
        var id = (view.Position.History, keyspace, prefixes);
        Watched? watched;
        lock (_gate)
        {
            if (!_watched.TryGetValue(id, out watched))
            {
                Add(_watched, id, watched = new());
            }
        }

        lock (watched.Gate)
        {
            if (answer.To.Revision > watched.CachedUpTo)
            {
                Cache(view, keyspace, answer.Changes.Span, watched);
                watched.CachedUpTo = answer.To.Revision;
            }
        }
    }

    private void Cache(View view, KeyspaceId keyspace, ReadOnlySpan<byte> changes, Watched watched)
    {
        var reader = new ByteReader(changes);
        while (reader.Remaining > 0 && watched.Bytes < MaxBytes)
        {
            var revision = new Revision(reader.ReadVarint());
            for (var left = reader.ReadVarint(); left > 0; left--)
            {
                var key = ReadBlocks.ReadKey(ref reader);
                if (ReadBlocks.ReadChange(ref reader, out var put) == RowState.Found && watched.Bytes + put.Value.Length <= MaxBytes
                    && Stub.MayReplace(key, put.Value.Length, put.IsReference) && IsUncachedStub(view, keyspace, key, revision))
                {
                    store.Cache.Put(keyspace, key, put.Value);
                    watched.Bytes += put.Value.Length;
                }
            }
        }
    }

    private bool IsUncachedStub(View view, KeyspaceId keyspace, ReadOnlySpan<byte> key, Revision revision)
    {
        using var row = view.GetOnce(keyspace, key);
        return row.Found && row.Row.IsStub && row.Row.Revision == revision && store.Cache.Find(keyspace, key, row.Row.Stub) is null;
    }

    private static void Add<TKey, TValue>(Dictionary<TKey, TValue> entries, TKey key, TValue value)
        where TKey : notnull
    {
        if (entries.Count >= MaxEntries)
        {
            entries.Clear();
        }

        entries[key] = value;
    }
}
