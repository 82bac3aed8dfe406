using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A list of ascending keys. Each has only the bytes in which it differs from the key before it.</summary>
internal sealed class PackedKeys
{
    private readonly List<byte[]> _pages = [];

    public long Bytes { get; private set; }

    public void AddPage(IEnumerable<Key> keys)
    {
        var page = new ByteWriter();
        Key last = default;
        foreach (var key in keys)
        {
            var shared = key.Span.CommonPrefixLength(last.Span);
            page.WriteVarint(shared);
            page.WriteBytes(key.Span[shared..]);
            last = key;
        }

        _pages.Add(page.ToArray());
        Bytes += page.Length;
    }

    public IEnumerable<List<Key>> ReadPages() => _pages.Select(Unpack);

    private static List<Key> Unpack(byte[] page)
    {
        List<Key> keys = [];
        var key = new byte[Limits.MaxKeyBytes];
        for (var reader = new ByteReader(page); reader.Remaining > 0;)
        {
            var shared = (int)reader.ReadVarint();
            var rest = reader.ReadBytes(Limits.MaxKeyBytes, "the length of a key");
            rest.CopyTo(key.AsSpan(shared));
            keys.Add(Key.From(key.AsSpan(0, shared + rest.Length)));
        }

        return keys;
    }
}
