using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Answers one scan of a reader's load from <see cref="SharedPages"/>. The caller has checked the right to read the whole prefix.
/// Invariant: a page from before a change goes only to a reader that can replay the change, and that was permitted to read the page then.
/// </summary>
internal sealed class SharedPageRead(NodeContext node, AccessGate access, View view, KeyspaceState keyspace, ScanRequest request)
{
    /// <summary>A keyspace that changes all the time has its pages read again after this time.</summary>
    public static readonly TimeSpan MaxLag = TimeSpan.FromSeconds(5);

    /// <summary>A smaller page is read again after each change, because that costs less than the request for the changes.</summary>
    public const int MinLaggingBytes = 64 * 1024;

    /// <summary>Compressed to 40 %, a page fits into a frame, so that its reader needs no second connection.</summary>
    private const int PageBytes = 160 * 1024;

    /// <summary>False for a scan whose rows depend on more than its prefix and its cursor.</summary>
    public static bool Suits(ScanRequest request) =>
        request is { AcceptsSharedPages: true, AcceptsMixedPages: true, Flags: ScanFlags.None, Start.Length: 0, End.Length: 0 };

    public ScanAnswer Read(ReadOnlySpan<byte> after, StubRead? stubs)
    {
        var slot = node.Pages.SlotOf(new(keyspace.Id, KeyOf(request.Prefix.Span), KeyOf(after), request.Limit));

        // Readers that start together wait here, so that only the first one reads the page.
        lock (slot)
        {
            if (slot.Page is not { } page || !IsUsable(page))
            {
                var read = StateReader.Scan(node, view, keyspace.Id, request, after, stubs, maxBytes: PageBytes);
                if (read.Status != ReadStatus.Ok || stubs?.HasMissing == true)
                {
                    return read;
                }

                page = new(
                    PageCompression.Compress(read.Rows.Span), read.Rows.Length, read.Cursor, view.Position, keyspace.Chain,
                    node.Time.GetTimestamp());
                node.Pages.Keep(slot, page);
            }

            return new(ReadStatus.Ok, node.Rings.Answer(view, keyspace.Id, request.Requirement), new(page.Rows), page.Cursor, null)
            {
                RawLength = page.RawLength, ReadAt = page.Chain == keyspace.Chain ? Revision.None : page.Position.Revision,
            };
        }
    }

    private bool IsUsable(SharedPage page)
    {
        if (page.Position.History != view.Position.History || page.Position.Log != view.Position.Log)
        {
            return false;
        }

        // The same chain means that the keyspace has had no change in between.
        var next = page.Position.Revision.Next;
        return page.Chain == keyspace.Chain
            || (page.RawLength >= MinLaggingBytes && node.Time.GetElapsedTime(page.ReadAt) < MaxLag
                && next <= view.Position.Revision && next >= view.Progress.Oldest
                && ScanContinuation.SeenIn(view, keyspace.Id).Bulk < next
                && (request.Requirement.OnBehalf is not { } principal
                    || access.ReadableSince(view, principal, keyspace.Id, request.Prefix.Span, page.Position.Revision) < next));
    }

    private static Key KeyOf(ReadOnlySpan<byte> bytes) => bytes.IsEmpty ? default : Key.From(bytes);
}
