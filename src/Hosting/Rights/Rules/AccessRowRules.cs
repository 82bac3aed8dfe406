using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Decides who gets the rows of <see cref="AccessRows.Keyspace"/>.</summary>
internal static class AccessRowRules
{
    /// <summary>A node needs the rows in order to judge its own callers.</summary>
    public static bool MayReadAll(LimitedCaller who) => who.Rights.May(who.Name.IsNode ? AccessRight.Operate : AccessRight.Access);

    public static Decision<Payload> AllRowsOrRevocations(LimitedCaller who, Payload start) =>
        MayReadAll(who) ? Decision.Allow(start) : Decision.Allow(start).Then<AccessPage>(OnlyRevocations);

    /// <summary>An embedded replica needs the revoked certificates, and nothing else of the access rights.</summary>
    private static AccessPage OnlyRevocations(AccessPage page)
    {
        var kept = new ByteWriter();
        for (var reader = new ByteReader(page.Rows.Span); reader.Remaining > 0;)
        {
            var key = AccessRowBlock.ReadRow(ref reader, out var value);
            if (RevocationRows.KeyIdOf(key) is not null)
            {
                AccessRowBlock.WriteRow(kept, key, value);
            }
        }

        // The revocations come first in key order, and the key of a later row would name a principal.
        var hasMore = Encoding.Latin1.GetString(page.Next.Span).StartsWith(RevocationRows.Prefix, StringComparison.Ordinal);
        return page with { Rows = new(kept.WrittenMemory), Next = hasMore ? page.Next : default };
    }
}
