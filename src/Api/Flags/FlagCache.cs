using System.Collections.Concurrent;
using Quicksilver.Client;

namespace Quicksilver.Api;

/// <summary>
/// Parsed flags. Invariant: one is used only for the bytes that it was parsed from. A revision would not do: a restored hub gives revisions out again.
/// Safe for concurrent use.
/// </summary>
internal sealed class FlagCache(TimeProvider time)
{
    /// <summary>Estimated memory at which the cache is emptied. The largest bulk evaluation fits.</summary>
    private const long MaxBytes = 96L << 20;

    private const int BytesPerFlag = 4_096;
    private const int BytesPerStoredByte = 8;

    private readonly ConcurrentDictionary<(string Keyspace, string Name), (byte[] Stored, FeatureFlag Flag)> _flags = new();
    private long _addedBytes;

    public async ValueTask<FeatureFlag> GetAsync(string keyspace, string name, Entry entry)
    {
        if (entry.IsLeftOut)
        {
            return await FeatureFlag.ParseAsync(name, entry, time).ConfigureAwait(false);
        }

        if (_flags.TryGetValue((keyspace, name), out var known) && entry.Value.Span.SequenceEqual(known.Stored))
        {
            return known.Flag;
        }

        var flag = await FeatureFlag.ParseAsync(name, entry, time).ConfigureAwait(false);
        var bytes = BytesPerFlag + ((long)BytesPerStoredByte * entry.Length);
        if (Interlocked.Add(ref _addedBytes, bytes) > MaxBytes)
        {
            Interlocked.Exchange(ref _addedBytes, bytes);
            _flags.Clear();
        }

        _flags[(keyspace, name)] = (entry.Value.ToArray(), flag);
        return flag;
    }
}
