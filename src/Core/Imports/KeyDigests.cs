using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>
/// A map that keeps 12 bytes of each key in place of the key. Two of its keys collide with a probability below 1e-14. It has many small
/// tables, so that growth never needs a second copy of all keys.
/// </summary>
internal sealed class KeyDigests<T>
    where T : unmanaged
{
    public const int MaxKeys = 25_000_000;

    private const int Tables = 1_024;

    private readonly long _seed = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));
    private readonly Slot[][] _tables = [.. Enumerable.Repeat(new Slot[1], Tables)];
    private readonly int[] _counts = new int[Tables];

    /// <param name="Low">Odd, or 0 in a free slot.</param>
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private record struct Slot(ulong Low, uint High, T Value);

    public int Count { get; private set; }

    public bool TryGet(ReadOnlySpan<byte> key, out T value)
    {
        var (table, wanted) = Digest(key);
        var slot = Find(_tables[table], wanted);
        value = slot.Value;
        return slot.Low != 0;
    }

    /// <summary>Returns false and the earlier value if the map has the key. Throws <see cref="InvalidDataException"/> if it is full.</summary>
    public bool TryAdd(ReadOnlySpan<byte> key, T value, out T earlier)
    {
        var (table, wanted) = Digest(key);
        if ((_counts[table] + 1) * 6 > _tables[table].Length * 5)
        {
            Grow(table);
        }

        ref var slot = ref Find(_tables[table], wanted);
        earlier = slot.Value;
        if (slot.Low != 0)
        {
            return false;
        }

        if (Count == MaxKeys)
        {
            throw new InvalidDataException($"The input has more than {MaxKeys} keys. Import it in parts, one prefix at a time.");
        }

        slot = wanted with { Value = value };
        _counts[table]++;
        Count++;
        return true;
    }

    /// <summary>As <see cref="TryAdd"/>, but replaces an earlier value.</summary>
    public void Set(ReadOnlySpan<byte> key, T value)
    {
        if (!TryAdd(key, value, out _))
        {
            var (table, wanted) = Digest(key);
            Find(_tables[table], wanted).Value = value;
        }
    }

    private (int Table, Slot Wanted) Digest(ReadOnlySpan<byte> key)
    {
        var hash = XxHash128.HashToUInt128(key, _seed);
        return ((int)((uint)(hash >> 96) % Tables), new((ulong)hash | 1, (uint)(hash >> 64), default));
    }

    private static ref Slot Find(Slot[] slots, in Slot wanted)
    {
        var place = TableMap.HomeOf(wanted.High, slots.Length);
        while (slots[place].Low != 0 && (slots[place].Low != wanted.Low || slots[place].High != wanted.High))
        {
            place = place + 1 < slots.Length ? place + 1 : 0;
        }

        return ref slots[place];
    }

    private void Grow(int table)
    {
        var larger = new Slot[(_tables[table].Length * 4 / 3) + 8];
        foreach (var slot in _tables[table])
        {
            if (slot.Low != 0)
            {
                Find(larger, slot) = slot;
            }
        }

        _tables[table] = larger;
    }
}
