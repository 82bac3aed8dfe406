using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The keys that a watch selects.</summary>
internal sealed class WatchPrefixes : IEquatable<WatchPrefixes>
{
    private readonly ReadOnlyMemory<byte>[] _prefixes;

    private WatchPrefixes(ReadOnlyMemory<byte>[] prefixes) => _prefixes = prefixes;

    /// <summary>At least one, in byte order. Invariant: none starts with another, so no key is selected twice.</summary>
    public ReadOnlySpan<ReadOnlyMemory<byte>> All => _prefixes;

    public int Count => _prefixes.Length;

    public int Bytes => _prefixes.Sum(static prefix => prefix.Length);

    public ReadOnlyMemory<byte> this[int index] => _prefixes[index];

    /// <summary>The keys that start with any of some prefixes; an empty prefix selects all keys.</summary>
    /// <param name="prefixes">At least one. The list is sorted in place.</param>
    public static WatchPrefixes Of(List<ReadOnlyMemory<byte>> prefixes)
    {
        prefixes.Sort(static (left, right) => left.Span.SequenceCompareTo(right.Span));
        var kept = new List<ReadOnlyMemory<byte>>(prefixes.Count);
        foreach (var prefix in prefixes)
        {
            if (kept.Count == 0 || !prefix.Span.StartsWith(kept[^1].Span))
            {
                kept.Add(prefix);
            }
        }

        return new([.. kept]);
    }

    /// <summary>What a request selects. Throws <see cref="MalformedDataException"/> if it has too many prefixes, or one that is too long or truncated.</summary>
    public static WatchPrefixes Of(WatchRequest request)
    {
        if (request.MorePrefixes.Length == 0)
        {
            return new([request.Prefix.Memory]);
        }

        List<ReadOnlyMemory<byte>> prefixes = [request.Prefix.Memory];
        var reader = new ByteReader(request.MorePrefixes.Span);
        while (reader.Remaining > 0)
        {
            if (prefixes.Count == Limits.MaxWatchPrefixes)
            {
                throw reader.Malformed($"the watch has more than {Limits.MaxWatchPrefixes} prefixes");
            }

            var length = reader.ReadBytes(Limits.MaxKeyBytes, "the length of a prefix").Length;
            prefixes.Add(request.MorePrefixes.Memory.Slice(reader.Offset - length, length));
        }

        return Of(prefixes);
    }

    public bool Equals(WatchPrefixes? other)
    {
        var isEqual = other?.Count == Count;
        for (var i = 0; isEqual && i < Count; i++)
        {
            isEqual = this[i].Span.SequenceEqual(other![i].Span);
        }

        return isEqual;
    }

    public override bool Equals(object? obj) => Equals(obj as WatchPrefixes);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        foreach (var prefix in _prefixes)
        {
            hash.AddBytes(prefix.Span);
        }

        return hash.ToHashCode();
    }

    /// <summary>All but the first, as <see cref="WatchRequest.MorePrefixes"/>.</summary>
    public Payload PackMore()
    {
        if (Count == 1)
        {
            return default;
        }

        var writer = new ByteWriter(64);
        foreach (var prefix in All[1..])
        {
            writer.WriteBytes(prefix.Span);
        }

        return new(writer.WrittenMemory);
    }
}
