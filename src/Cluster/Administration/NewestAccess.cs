using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The newest access rows that a node knows. At a paused node they have the changes that its keyspace lacks.</summary>
/// <param name="Rows">An <see cref="AccessRowBlock"/>.</param>
internal sealed record NewestAccess(AccessVersion Version, ReadOnlyMemory<byte> Rows)
{
    /// <summary>Null if the node cannot tell them. Throws <see cref="QuicksilverException"/> if it does not answer.</summary>
    public static async Task<NewestAccess?> ReadAsync(LinkSession session, TimeProvider time)
    {
        try
        {
            var source = session.Grains.GetGrain<IAccessGrain>(0);
            return await ReadAsync(source, time, session.Lost).ConfigureAwait(false) is { Version.Cluster.IsNone: false } newest
                ? newest
                : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.Unavailable, $"{session.Gateway} has not sent the access rights: {e.Message}",
                WriteOutcome.NotAWrite, e);
        }
    }

    /// <summary>
    /// Later pages may be of later versions. The result has the version of its first page, so it has every removal up to there.
    /// To start again instead might never end. Null if the node went back to other rows meanwhile.
    /// </summary>
    public static async Task<NewestAccess?> ReadAsync(IAccessGrain source, TimeProvider time, CancellationToken cancellation)
    {
        var rows = new ByteWriter();
        var page = await PageAsync(default).ConfigureAwait(false);
        var first = page.Version;
        while (page.Version.HasHistoryOf(first) && page.Version.Position.Revision >= first.Position.Revision)
        {
            AccessRowBlock.ThrowIfTooLarge(rows.Length + page.Rows.Length);
            rows.WriteRaw(page.Rows.Span);
            if (page.Next.Length == 0)
            {
                return new(first, rows.WrittenMemory);
            }

            page = await PageAsync(page.Next).ConfigureAwait(false);
        }

        return null;

        Task<AccessPage> PageAsync(Payload start) =>
            source.Read(start).AsTask().WaitOrAbandonAsync(Timeout.InfiniteTimeSpan, time, cancellation);
    }
}
