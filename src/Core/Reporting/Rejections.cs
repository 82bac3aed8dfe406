using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The values of one keyspace that the application cannot use. Safe for concurrent use.</summary>
internal sealed class Rejections
{
    /// <summary>Beyond this number, a new rejection replaces the one before it. Each costs a read for each report.</summary>
    private const int MaxKeys = 1_000;

    private static readonly ReadOptions s_read = new() { WithLargeValues = false };

    // By hash and not by revision: the same value has another revision in each ring. A missing key has no hash.
    private readonly ConcurrentDictionary<Key, (ChainHash? Hash, string Reason, object? Owner)> _rejected =
        new(concurrencyLevel: 1, capacity: 1);

    private readonly Lock _adding = new();
    private Key _newest;
    private volatile bool _hasDropped;

    /// <summary>Includes later rejections.</summary>
    public IEnumerable<ReaderFault> Faults =>
        _rejected.Select(pair => new ReaderFault($"key {pair.Key}", $"The application rejects key '{pair.Key}': {pair.Value.Reason}"));

    public static ChainHash? HashOf(Entry? entry) =>
        entry is null ? null : entry.Large?.Reference.Hash ?? ChainHash.DigestOf(entry.Value.Span);

    /// <summary>True if the key was not rejected before.</summary>
    /// <param name="owner">If nobody else rejects the value, <see cref="EndAllOf"/> ends the rejection.</param>
    public bool Add(Key key, ChainHash? hash, string reason, object? owner = null)
    {
        lock (_adding)
        {
            var isNew = !_rejected.ContainsKey(key);
            if (isNew && _rejected.Count >= MaxKeys)
            {
                _hasDropped = true;
                _rejected.TryRemove(_newest, out _);
            }

            _newest = isNew ? key : _newest;
            _rejected.AddOrUpdate(
                key, (hash, reason, owner), (_, known) => (hash, reason, known.Hash == hash && known.Owner != owner ? null : owner));
            return isNew;
        }
    }

    /// <summary>True if an earlier rejection of the key may have been replaced for lack of room.</summary>
    public bool MayHaveDropped(Key key) => _hasDropped && !_rejected.ContainsKey(key);

    public void EndAllOf(object owner)
    {
        foreach (var pair in _rejected.Where(pair => pair.Value.Owner == owner))
        {
            _rejected.TryRemove(pair);
        }
    }

    public void CopyTo(Rejections other)
    {
        foreach (var (key, (hash, reason, _)) in _rejected)
        {
            other.Add(key, hash, reason);
        }
    }

    /// <summary>Ends those whose keys have other values now, even if the application does not read them again.</summary>
    public Task EndChangedAsync(KeyspaceClient keyspace, CancellationToken cancellation) => Task.WhenAll(_rejected.Select(async pair =>
    {
        try
        {
            if (HashOf(await keyspace.GetAsync(pair.Key, s_read, cancellation).ConfigureAwait(false)) != pair.Value.Hash)
            {
                _rejected.TryRemove(pair);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // It stays until its key can be read.
        }
    }));
}
