using System.Runtime.InteropServices;

namespace Quicksilver.Configuration;

/// <summary>
/// An immutable map by names that ignore case: a hash trie, whose versions share what is unchanged. Unlike
/// <c>ImmutableDictionary</c>, it finds a name as fast as a <c>Dictionary</c>, and compares two versions at the cost of their difference.
/// </summary>
/// <typeparam name="T">Its default value stands for a missing name.</typeparam>
internal readonly struct NameMap<T>
{
    private const int Bits = 5;
    private const int Width = 1 << Bits;
    private const int FirstShift = 32 - Bits;
    private const int MaxBucket = 8;

    private readonly Slot _root;

    private NameMap(Slot root) => _root = root;

    private readonly record struct Entry(uint Hash, int Length, string Text, T? Value)
    {
        public ReadOnlySpan<char> Name => Text.AsSpan(0, Length);
    }

    /// <summary>It has a branch, a bucket or nothing.</summary>
    private readonly record struct Slot(Slot[]? Branch, Entry[]? Bucket);

    public bool IsEmpty => _root.Branch is null && _root.Bucket is null;

    /// <summary>They have no order.</summary>
    public IEnumerable<T> Values => ChangesSince(default).Select(change => change.New!);

    public T? Find(ReadOnlySpan<char> name)
    {
        var (slot, hash) = (_root, HashOf(name));
        for (var shift = FirstShift; slot.Branch is { } branch; shift -= Bits)
        {
            slot = branch[(hash >> shift) % Width];
        }

        foreach (ref readonly var entry in slot.Bucket.AsSpan())
        {
            if (entry.Hash == hash && (name.SequenceEqual(entry.Name) || name.Equals(entry.Name, StringComparison.OrdinalIgnoreCase)))
            {
                return entry.Value;
            }
        }

        return default;
    }

    /// <param name="changes">Each name occurs once. It is the start of a text, so that a section needs no string of its own.</param>
    public NameMap<T> With(IEnumerable<(string Text, int Length, T? Value)> changes)
    {
        var entries = changes.Select(one => new Entry(HashOf(one.Text.AsSpan(0, one.Length)), one.Length, one.Text, one.Value));
        return new(Merge(_root, Sorted(entries.ToArray()), FirstShift));
    }

    /// <summary>They have no order.</summary>
    public List<(T? Old, T? New)> ChangesSince(NameMap<T> before)
    {
        List<(T?, T?)> changes = [];
        Compare(before._root, _root, FirstShift, changes);
        return changes;
    }

    private static void Compare(Slot before, Slot after, int shift, List<(T?, T?)> changes)
    {
        if (before == after)
        {
            return;
        }

        if ((before.Branch ?? after.Branch) is null)
        {
            foreach (var entry in after.Bucket.AsSpan())
            {
                var old = IndexOf(before.Bucket, entry) is >= 0 and var index ? before.Bucket![index].Value : default;
                if (!EqualityComparer<T>.Default.Equals(old, entry.Value))
                {
                    changes.Add((old, entry.Value));
                }
            }

            foreach (var entry in before.Bucket.AsSpan())
            {
                if (IndexOf(after.Bucket, entry) < 0)
                {
                    changes.Add((entry.Value, default));
                }
            }

            return;
        }

        Slot[] earlier = before.Branch ?? Spread(null, before.Bucket, shift), later = after.Branch ?? Spread(null, after.Bucket, shift);
        for (var i = 0; i < Width; i++)
        {
            Compare(earlier[i], later[i], shift - Bits, changes);
        }
    }

    /// <summary>Invariant: buckets and changes are sorted by their hashes.</summary>
    private static Slot Merge(Slot slot, ReadOnlySpan<Entry> changes, int shift)
    {
        if (slot.Branch is not null || (shift >= 0 && changes.Length > MaxBucket))
        {
            var branch = Spread(slot.Branch ?? Spread(null, slot.Bucket, shift), changes, shift);
            return Array.TrueForAll(branch, below => below == default) ? default : new(branch, null);
        }

        var (entries, count) = (new Entry[(slot.Bucket?.Length ?? 0) + changes.Length], 0);
        foreach (var entry in slot.Bucket.AsSpan())
        {
            entries[count] = entry;
            count += IndexOf(changes, entry) < 0 ? 1 : 0;
        }

        foreach (var entry in changes)
        {
            entries[count] = entry;
            count += EqualityComparer<T>.Default.Equals(entry.Value, default) ? 0 : 1;
        }

        Array.Resize(ref entries, count);
        entries = slot.Bucket is null ? entries : Sorted(entries);
        return shift >= 0 && count > MaxBucket ? new(Spread(null, entries, shift), null) : new(null, count > 0 ? entries : null);
    }

    /// <summary>Returns a copy of a branch, in which each change is merged into its slot.</summary>
    private static Slot[] Spread(Slot[]? branch, ReadOnlySpan<Entry> changes, int shift)
    {
        Slot[] next = branch is null ? new Slot[Width] : [.. branch];
        for (int start = 0, end = 1; start < changes.Length; end++)
        {
            var index = (changes[start].Hash >> shift) % Width;
            if (end == changes.Length || (changes[end].Hash >> shift) % Width != index)
            {
                (next[index], start) = (Merge(next[index], changes[start..end], shift - Bits), end);
            }
        }

        return next;
    }

    private static Entry[] Sorted(Entry[] entries)
    {
        Array.Sort(Array.ConvertAll(entries, entry => entry.Hash), entries);
        return entries;
    }

    private static int IndexOf(ReadOnlySpan<Entry> entries, Entry wanted)
    {
        var index = entries.Length - 1;
        while (index >= 0
            && !(entries[index].Hash == wanted.Hash && wanted.Name.Equals(entries[index].Name, StringComparison.OrdinalIgnoreCase)))
        {
            index--;
        }

        return index;
    }

    /// <summary>
    /// The public hash of .NET is several times slower than the one that <c>Dictionary</c> uses, so only names beyond ASCII
    /// get it.
    /// </summary>
    private static uint HashOf(ReadOnlySpan<char> name)
    {
        const ulong Lower = 0x0020_0020_0020_0020, NotAscii = 0xFF80_FF80_FF80_FF80, Factor = 0x9E37_79B9_7F4A_7C15;
        ulong hash = 0, seen = 0;
        foreach (var four in MemoryMarshal.Cast<char, ulong>(name))
        {
            (hash, seen) = ((hash ^ (hash >> 32) ^ (four | Lower)) * Factor, seen | four);
        }

        foreach (var one in name[(name.Length & ~3)..])
        {
            (hash, seen) = ((hash ^ (hash >> 32) ^ (one | Lower)) * Factor, seen | one);
        }

        return (seen & NotAscii) == 0 ? (uint)(hash >> 32) : (uint)string.GetHashCode(name, StringComparison.OrdinalIgnoreCase);
    }
}
