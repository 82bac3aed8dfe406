using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Reads the pages of a bulk transaction that is too large for one answer of a watch, and joins them to one event.</summary>
internal static class PagedRevision
{
    /// <summary>Returns the answer that goes on from the cursor, and its events. A refusal has no events.</summary>
    /// <param name="start">The <see cref="WatchAnswer.Rest"/> of the answer that has refused the revision.</param>
    public static async Task<(WatchAnswer Answer, List<WatchEvent.Changed> Events)> ReadAsync(
        KeyspaceWatch watch, WatchCursor cursor, Payload start, CancellationToken cancellation)
    {
        WatchEvent.Changed? whole = null;
        var changes = new List<Change>();
        while (true)
        {
            var answer = await watch.AskFromAsync(cursor, start, cancellation).ConfigureAwait(false);
            var events = answer.Status == ReadStatus.Ok ? watch.Unpack(answer, cursor) : [];

            // A node that is behind, or that moves the watch to another ring, has no page. The watch then begins this revision again.
            if (events is not [var page] || (whole is null ? answer.Rest.Length == 0 : page.Revision != whole.Revision))
            {
                return whole is null ? (answer, events) : (answer with { Changes = default, To = cursor.Position }, []);
            }

            whole ??= page with { Changes = changes };
            changes.AddRange(page.Changes);
            if (answer.Rest.Length == 0)
            {
                return (answer, [whole]);
            }

            start = answer.Rest;
        }
    }
}
