using System.Buffers.Binary;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>Finds what expires. Only a hub member has it.</summary>
internal static class ExpiryCursor
{
    /// <summary>
    /// What was to expire at or before <paramref name="until"/>, the oldest first, at most <paramref name="count"/>. The key may have another revision by now. Throws <see cref="StorageException"/>.
    /// </summary>
    /// <param name="from">Nothing is there before this: it need not be looked through again.</param>
    public static List<Expiry> ReadDue(View view, LogTime from, LogTime until, int count) => ReadDue(view, new Expiry(from, default, default, default), until, count);

    /// <summary>The same behind a place in that order. What was there need not be: so nobody passes again what was found and deleted.</summary>
    public static List<Expiry> ReadDue(View view, in Expiry after, LogTime until, int count)
    {
        // The least key above: the same with a zero behind.
        Span<byte> start = stackalloc byte[StorageKeys.ExpiryHeadBytes + Limits.MaxKeyBytes + 1];
        start = start[..(StorageKeys.ExpiryHeadBytes + after.Key.Span.Length + 1)];
        start[^1] = 0;
        StorageKeys.WriteExpiry(start, after.At, after.Keyspace, after.Revision, after.Key.Span);
        Span<byte> end = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(end, (ulong)until.Value + 1);
        var due = new List<Expiry>();
        using var iterator = new DbIterator(view, ColumnFamily.Expiry, start, end);
        for (var more = iterator.Seek(start); more && due.Count < count; more = iterator.Next())
        {
            due.Add(Undamaged.Read(iterator.Key, StorageKeys.ReadExpiry, "a row of what expires"));
        }

        return due;
    }
}
