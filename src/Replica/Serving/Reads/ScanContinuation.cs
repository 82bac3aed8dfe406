using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Chooses the View for a later page of a scan. Invariant: the pages of a scan have all changes of a bulk transaction in their range, or
/// none.
/// </summary>
internal static class ScanContinuation
{
    /// <summary>What the cursor of a page from this View has to remember.</summary>
    public static ScanSeen SeenIn(View view, KeyspaceId keyspace)
    {
        using var last = view.Get(keyspace, BulkKeys.Last);
        return last.Found ? new(last.Row.Revision, view.Position.Revision) : default;
    }

    /// <summary>False if the View and the earlier pages differ by a bulk transaction that may span the cursor.</summary>
    public static bool Fits(View view, KeyspaceId keyspace, ReadOnlySpan<byte> after, bool isReverse, ScanSeen seen)
    {
        using var last = view.Get(keyspace, BulkKeys.Last);
        var latest = last.Found ? last.Row.Revision : Revision.None;
        if (latest <= seen.Bulk)
        {
            // A node that lags must not add old rows to new ones.
            return latest == seen.Bulk;
        }

        var mark = Undamaged.Read(last.Row.Value, BulkMark.Read, $"the last bulk transaction of keyspace {keyspace}");
        var (first, final) = (mark.FirstKey.Span.SequenceCompareTo(after), mark.LastKey.Span.SequenceCompareTo(after));
        return mark.Previous == seen.Bulk && !(isReverse ? first < 0 && final >= 0 : first <= 0 && final > 0);
    }

    /// <summary>The View from before the next bulk transaction, or null if the node no longer has it. The caller disposes it.</summary>
    public static View? FindEarlier(NodeContext node, View current, KeyspaceId keyspace, ScanSeen seen, Revision ofSession)
    {
        if (node.Store.ScanViews.Acquire(keyspace, seen.Bulk, out var commit) is not { } earlier)
        {
            return null;
        }

        var isUsable = false;
        try
        {
            // A page is never older than the one before it, which another node may have read. A short cursor does not name its revision.
            var least = seen != default || ofSession >= commit ? seen.Page : ofSession;

            // A client moves its scan to another ring, which was incomplete before the transaction that has filled it.
            var wasComplete = node.Rings.Of(current).Find(keyspace) is null || node.Rings.Of(earlier).Find(keyspace) is not null;
            isUsable = wasComplete && earlier.Position.Revision >= least && SeenIn(earlier, keyspace).Bulk == seen.Bulk;
            return isUsable ? earlier : null;
        }
        finally
        {
            if (!isUsable)
            {
                earlier.Dispose();
            }
        }
    }
}
