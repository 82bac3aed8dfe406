using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Reads the pages of a bulk transaction that is too large for one answer of a watch.</summary>
internal static class PagedRevision
{
    /// <summary>
    /// Returns the answer that goes on from the cursor, and all pages of the revision. If there are no pages, the answer is an
    /// ordinary one or a refusal.
    /// </summary>
    /// <param name="start">The <see cref="WatchAnswer.Rest"/> of the answer that has refused the revision.</param>
    /// <param name="onPage">Gets the bytes of each page, and throws if they do not fit into memory.</param>
    public static async Task<(WatchAnswer Answer, List<WatchAnswer> Pages)> ReadAsync(
        WatchRequests requests, WatchCursor cursor, Payload start, Action<long>? onPage, CancellationToken cancellation)
    {
        var pages = new List<WatchAnswer>();
        while (true)
        {
            var answer = await requests.AskFromAsync(cursor, start, cancellation).ConfigureAwait(false);

            // A node that is behind, or that moves the watch to another ring, has no page. The watch then begins this revision again.
            if (RevisionOf(answer) is not { } revision || (pages.Count == 0 ? answer.Rest.Length == 0 : revision != RevisionOf(pages[0])))
            {
                return (pages.Count == 0 ? answer : answer with { Changes = default, To = cursor.Position }, []);
            }

            onPage?.Invoke(answer.Changes.Length);
            pages.Add(answer);
            if (answer.Rest.Length == 0)
            {
                return (answer, pages);
            }

            start = answer.Rest;
        }
    }

    /// <summary>Null unless the answer has the changes of exactly one revision.</summary>
    private static Revision? RevisionOf(WatchAnswer answer)
    {
        var changes = answer.Status == ReadStatus.Ok ? answer.Changes.Memory : default;
        return RowBlock.TryTakeRevision(ref changes, out var revision, out _) && changes.IsEmpty ? revision : null;
    }
}
