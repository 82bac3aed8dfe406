using System.Runtime.InteropServices;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// The waiting watches of one keyspace, by their prefixes. A put costs one lookup for each length that a prefix has, however many watches
/// there are. Not safe for concurrent use.
/// </summary>
internal sealed class PrefixIndex
{
    private readonly Dictionary<byte[], HashSet<WaitingWatch>> _byPrefix = new(BytesComparer.Instance);

    /// <summary>How many prefixes have each length.</summary>
    private readonly Dictionary<int, int> _lengths = [];

    public bool IsEmpty => _byPrefix.Count == 0;

    private Dictionary<byte[], HashSet<WaitingWatch>>.AlternateLookup<ReadOnlySpan<byte>> BySpan =>
        _byPrefix.GetAlternateLookup<ReadOnlySpan<byte>>();

    public void Add(WaitingWatch watch)
    {
        foreach (var prefix in watch.Prefixes.All)
        {
            ref var watches = ref CollectionsMarshal.GetValueRefOrAddDefault(BySpan, prefix.Span, out var exists);
            (watches ??= []).Add(watch);
            if (!exists)
            {
                _lengths[prefix.Length] = _lengths.GetValueOrDefault(prefix.Length) + 1;
            }
        }
    }

    public void Remove(WaitingWatch watch)
    {
        foreach (var prefix in watch.Prefixes.All)
        {
            var watches = BySpan[prefix.Span];
            watches.Remove(watch);
            if (watches.Count == 0 && BySpan.Remove(prefix.Span) && --_lengths[prefix.Length] == 0)
            {
                _lengths.Remove(prefix.Length);
            }
        }
    }

    /// <summary>Adds the watches that follow a key of the mutation. One with several prefixes can be added several times.</summary>
    public void Find(in MutationView mutation, List<WaitingWatch> found)
    {
        if (mutation.IsPut && LoadMarks.Include(mutation.Key))
        {
            // No cursor may skip a mark.
            found.AddRange(_byPrefix.Values.SelectMany(static watches => watches));
            return;
        }

        if (mutation.Kind == MutationKind.DeletePrefix)
        {
            foreach (var (prefix, watches) in _byPrefix)
            {
                if (mutation.ChangesBelow(prefix))
                {
                    found.AddRange(watches);
                }
            }

            return;
        }

        foreach (var length in _lengths.Keys)
        {
            if (length <= mutation.Key.Length
                && BySpan.TryGetValue(mutation.Key[..length], out var watches) && mutation.ChangesBelow(mutation.Key[..length]))
            {
                found.AddRange(watches);
            }
        }
    }

    /// <summary>Adds the watches that follow a key between the first and the last of a bulk transaction.</summary>
    public void Find(BulkManifest bulk, List<WaitingWatch> found) =>
        found.AddRange(_byPrefix.Where(prefix => bulk.Overlaps(prefix.Key)).SelectMany(static prefix => prefix.Value));

    private sealed class BytesComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public static readonly BytesComparer Instance = new();

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate)
        {
            var hash = new HashCode();
            hash.AddBytes(alternate);
            return hash.ToHashCode();
        }

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
