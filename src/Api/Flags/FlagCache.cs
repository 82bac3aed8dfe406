using System.Collections.Concurrent;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// Parsed flags. Invariant: one is used only for the bytes that it was parsed from. A revision would not do: a restored hub gives revisions out again.
/// Safe for concurrent use.
/// </summary>
internal sealed class FlagCache(TimeProvider time)
{
    /// <summary>Estimated memory at which the cache is emptied. The largest bulk evaluation fits.</summary>
    private const long MaxBytes = 128L << 20;

    private const int BytesPerFlag = 4_096;
    private const int BytesPerStoredByte = 16;

    private readonly ConcurrentDictionary<(string Keyspace, Key Key, string Name), (byte[] Stored, Flag Flag)> _flags = new();
    private long _addedBytes;

    public ValueTask<FlagResult> EvaluateAsync(SegmentedFlag flag, FlagUser user) => flag.EvaluateAsync(user, time);

    public Flag Get(string keyspace, StoredFlag stored)
    {
        var (key, name, entry) = stored;
        if (entry.IsLeftOut)
        {
            return stored.Read();
        }

        if (_flags.TryGetValue((keyspace, key, name), out var known) && entry.Value.Span.SequenceEqual(known.Stored))
        {
            return known.Flag;
        }

        var flag = stored.Read();
        var bytes = BytesPerFlag + ((long)BytesPerStoredByte * entry.Length);
        if (Interlocked.Add(ref _addedBytes, bytes) > MaxBytes)
        {
            Interlocked.Exchange(ref _addedBytes, bytes);
            _flags.Clear();
        }

        _flags[(keyspace, key, name)] = (entry.Value.ToArray(), flag);
        return flag;
    }
}
