using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>A row of a table, or a free place if it has no key.</summary>
/// <param name="Key">Each put has a string of its own, so the same instance means that the row has not changed.</param>
/// <param name="Bytes">What the row counts towards <see cref="TableOptions{T}.MaxBytes"/>.</param>
internal readonly record struct TableSlot<T>(string? Key, T Value, uint Hash, int Bytes);

/// <summary>
/// Reads the map of a table: a list of segments, each a small hash table with linear probing. The low bits of one hash select the
/// segment, and the high bits the slot. A snapshot has that list in groups, so that snapshots share most of it.
/// Invariant: the number of segments is a power of two, and each has a free slot.
/// </summary>
internal static class TableMap
{
    /// <summary>Segments of a group. A small map has one group with fewer.</summary>
    public const int GroupSize = 64;

    /// <summary>Random, so that a writer cannot choose keys that collide.</summary>
    private static readonly long s_seed = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));

    public static uint HashOf(ReadOnlySpan<char> key) => (uint)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(key), s_seed);

    /// <summary>Where the search for a hash starts.</summary>
    public static int HomeOf(uint hash, int slots) => (int)(((ulong)hash * (uint)slots) >> 32);

    /// <summary>The slot of a key, or a free slot.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ref readonly TableSlot<T> Find<T>(TableSlot<T>[][][] groups, ReadOnlySpan<char> key)
    {
        var hash = HashOf(key);
        var group = groups[(int)(hash / GroupSize) & (groups.Length - 1)];
        var segment = group[(int)hash & (group.Length - 1)];
        return ref segment[PlaceOf(segment, hash, key)];
    }

    /// <summary>True if a map has the very instance of a row's key. It reads no text.</summary>
    public static bool HasSameKey<T>(TableSlot<T>[][][] groups, in TableSlot<T> row)
    {
        var group = groups[(int)(row.Hash / GroupSize) & (groups.Length - 1)];
        var segment = group[(int)row.Hash & (group.Length - 1)];
        var place = HomeOf(row.Hash, segment.Length);
        while (segment[place].Key is { } key && !ReferenceEquals(key, row.Key))
        {
            place = place + 1 < segment.Length ? place + 1 : 0;
        }

        return segment[place].Key is not null;
    }

    /// <summary>The offset of a key in its segment, or that of the free slot which it would take.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int PlaceOf<T>(TableSlot<T>[] segment, uint hash, ReadOnlySpan<char> key)
    {
        for (var place = HomeOf(hash, segment.Length); ; place = place + 1 < segment.Length ? place + 1 : 0)
        {
            ref var slot = ref segment[place];
            if (slot.Key is null || (slot.Hash == hash && key.SequenceEqual(slot.Key)))
            {
                return place;
            }
        }
    }

    public static IEnumerable<TableSlot<T>> RowsOf<T>(TableSlot<T>[][][] groups)
    {
        foreach (var segment in groups.SelectMany(group => group))
        {
            foreach (var slot in segment)
            {
                if (slot.Key is not null)
                {
                    yield return slot;
                }
            }
        }
    }
}
