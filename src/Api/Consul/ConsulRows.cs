using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>The rows of one answer, in key order. Consul's API has no pages, so all are in memory, within limits.</summary>
/// <param name="take">Counts bytes against the memory of the node until the request ends.</param>
internal sealed class ConsulRows(Action<long> take)
{
    public const int MaxKeys = 100_000;

    /// <summary>Of keys and values.</summary>
    public const int MaxBytes = Limits.MaxReadBytes;

    /// <summary>About what a row takes in memory beside its key and value.</summary>
    private const int RowBytes = 200;

    private readonly SortedDictionary<Key, Entry?> _rows = [];
    private long _bytes;

    /// <summary>The entries are null in a list of keys.</summary>
    public IReadOnlyCollection<KeyValuePair<Key, Entry?>> All => _rows;

    /// <summary>Throws <see cref="BadRequestException"/> at a limit: a part of a list would look like deleted keys.</summary>
    public void Put(Key key, Entry? entry)
    {
        Delete(key);
        _bytes += SizeOf(key, entry);
        if (_rows.Count >= MaxKeys || _bytes > MaxBytes)
        {
            throw new BadRequestException(
                $"The result has more than {(_bytes > MaxBytes ? $"{MaxBytes >> 20} MiB" : $"{MaxKeys} keys")}, the limit of this port. Use a longer prefix, or the node's HTTP port.",
                StatusCodes.Status422UnprocessableEntity);
        }

        take(SizeOf(key, entry) + RowBytes);
        _rows.Add(key, entry);
    }

    public void Clear()
    {
        _rows.Clear();
        _bytes = 0;
    }

    public void Apply(Change change, bool isKeysOnly)
    {
        switch (change)
        {
            case Change.Put put:
                Put(put.Key, isKeysOnly ? null : put.Entry);
                break;
            case Change.Deleted deleted:
                Delete(deleted.Key);
                break;
            case Change.PrefixDeleted all:
                _rows.Keys.Where(key => key.Span.StartsWith(all.Prefix.Span)).ToList().ForEach(Delete);
                break;
        }
    }

    /// <summary>Reads the large values, now that their sum is known to be within the limit.</summary>
    public async Task LoadAsync(CancellationToken cancellation)
    {
        foreach (var (key, entry) in _rows.Where(static row => row.Value is { IsLeftOut: true }).ToList())
        {
            _rows[key] = await entry!.LoadAsync(cancellation).ConfigureAwait(false);
        }
    }

    private void Delete(Key key)
    {
        if (_rows.Remove(key, out var entry))
        {
            _bytes -= SizeOf(key, entry);
        }
    }

    private static long SizeOf(Key key, Entry? entry) => key.Span.Length + (long)(entry?.Length ?? 0);
}
