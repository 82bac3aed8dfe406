using System.Globalization;
using System.IO.Hashing;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Identifies the pending keys that a person has seen. Its size does not depend on their number, and it reveals no value.</summary>
/// <param name="Count">The number of keys, including those of which only the time to live is pending.</param>
/// <param name="Seen">The revision at which the listing started.</param>
/// <param name="Digest">Of the keys whose content differs from the stable copy.</param>
internal sealed record PendingList(int Count, long Seen, string Digest)
{
    public const int MaxKeys = 250_000;

    /// <param name="keys">In any order, each with its revision in the writers' keyspace, or 0 if it is deleted there.</param>
    public static string DigestOf(IEnumerable<(Key Key, long Revision)> keys) => keys
        .Aggregate(0UL, (digest, one) => digest ^ XxHash64.HashToUInt64(one.Key.Span, one.Revision))
        .ToString("x16", CultureInfo.InvariantCulture);
}
