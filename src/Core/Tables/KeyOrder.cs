using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>
/// Finds the keys of a table that have a prefix, without visiting the others. It divides the keys into ranges in their
/// <see cref="ByteOrder"/>, and keeps only the hashes of each range, which take 4 bytes for a row. For one thread at a time.
/// Invariant: a range has the hash of each placed key of the map from its first key up to that of the next range.
/// </summary>
/// <param name="findKeys">Adds the keys of the map that have a hash to a list.</param>
internal sealed class KeyOrder(Action<uint, List<string>> findKeys)
{
    private const int RangeKeys = 256;

    /// <summary>New keys are placed together, because a search for one alone finds none of its strings in the processor's cache.</summary>
    private const int MaxUnplaced = 64;

    private readonly List<string> _unplaced = [];
    private readonly List<KeyRange> _ranges = [new("", 4)];

    /// <summary>No key of the map is greater.</summary>
    private string _last = "";

    /// <summary>The map has got a key that it did not have.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(string key, uint hash)
    {
        if (ByteOrder.Instance.Compare(_last, key) < 0)
        {
            // The keys of a load ascend, so they need no search, and fill each range.
            _last = key;
            if (_ranges[^1].Count == RangeKeys)
            {
                _ranges.Add(new(key, RangeKeys));
            }

            _ranges[^1].Add(hash);
            return;
        }

        _unplaced.Add(key);
        if (_unplaced.Count == MaxUnplaced)
        {
            PlaceAll();
        }
    }

    private void PlaceAll()
    {
        while (_unplaced is [.., var key])
        {
            Place(key);
            _unplaced.RemoveAt(_unplaced.Count - 1);
        }
    }

    private void Place(string key)
    {
        var number = Find(key);
        if (_ranges[number].Count < RangeKeys)
        {
            _ranges[number].Add(TableMap.HashOf(key));
            return;
        }

        var keys = KeysOf(number).Append(key).Distinct().Order(ByteOrder.Instance).ToList();
        var (lower, upper) = (new KeyRange(_ranges[number].First, RangeKeys), new KeyRange(keys[keys.Count / 2], RangeKeys));
        for (var i = 0; i < keys.Count; i++)
        {
            (i < keys.Count / 2 ? lower : upper).Add(TableMap.HashOf(keys[i]));
        }

        _ranges[number] = lower;
        _ranges.Insert(number + 1, upper);
    }

    /// <summary>The map has lost a key.</summary>
    public void Remove(string key, uint hash)
    {
        if (_unplaced.Remove(key))
        {
            return;
        }

        var number = Find(key);
        _ranges[number].Remove(hash);
        if (number > 0 && _ranges[number].Count == 0)
        {
            _ranges.RemoveAt(number);
        }
    }

    public List<string> WithPrefix(string prefix)
    {
        PlaceAll();
        var (keys, first) = (new List<string>(), Find(prefix));
        for (var number = first; number < _ranges.Count && (number == first || HasPrefix(_ranges[number].First)); number++)
        {
            keys.AddRange(KeysOf(number).Where(HasPrefix));
        }

        return keys;

        bool HasPrefix(string key) => key.StartsWith(prefix, StringComparison.Ordinal);
    }

    /// <summary>The last range that does not start after a key.</summary>
    private int Find(string key)
    {
        var (low, high) = (0, _ranges.Count - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            (low, high) = ByteOrder.Instance.Compare(_ranges[middle].First, key) <= 0 ? (middle, high) : (low, middle - 1);
        }

        return low;
    }

    /// <summary>It can have a key twice, if two keys of the range have the same hash.</summary>
    private List<string> KeysOf(int number)
    {
        var (keys, range, end) = (new List<string>(RangeKeys), _ranges[number], _ranges.ElementAtOrDefault(number + 1)?.First);
        foreach (var hash in range.Hashes)
        {
            findKeys(hash, keys);
        }

        // Each hash finds its own key. Any further key has the same hash by chance, and may be unplaced or of another range.
        if (keys.Count > range.Count)
        {
            keys.RemoveAll(key => ByteOrder.Instance.Compare(key, range.First) < 0 || (end is not null && ByteOrder.Instance.Compare(key, end) >= 0)
                || _unplaced.Contains(key));
        }

        return keys;
    }

    private sealed class KeyRange(string first, int capacity)
    {
        private uint[] _hashes = new uint[capacity];

        /// <summary>The map need not have this key any more.</summary>
        public string First => first;

        public int Count { get; private set; }

        /// <summary>In no order.</summary>
        public Span<uint> Hashes => _hashes.AsSpan(0, Count);

        public void Add(uint hash)
        {
            if (Count == _hashes.Length)
            {
                Array.Resize(ref _hashes, 2 * Count);
            }

            _hashes[Count++] = hash;
        }

        public void Remove(uint hash) => _hashes[Hashes.IndexOf(hash)] = _hashes[--Count];
    }
}
