using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The nodes that are asked for the waiters of a table.</summary>
internal static class TableNodes
{
    private static readonly TimeSpan s_pingTime = TimeSpan.FromSeconds(1);

    /// <summary>The second is of the same region, because a table must not get ahead of a paused one.</summary>
    public static (LinkSession? First, LinkSession? Second) Of(QuicksilverClient client)
    {
        var first = client.Connection;
        var second = first is null ? null : client.Requests.Pair?.SpareFor(first);
        return (first, second?.Hello.Region == first?.Hello.Region ? second : null);
    }

    /// <summary>The first node, unless that lacks a position or hangs, and there is a second one.</summary>
    public static async Task<LinkSession?> ChooseAsync(QuicksilverClient client, LogPosition least, CancellationToken stop)
    {
        var (first, second) = Of(client);
        if (first is null || second is null)
        {
            return first;
        }

        try
        {
            var context = await first.Node.PingAsync().AsTask()
                .WaitOrAbandonAsync(first, s_pingTime, client.Requests.Time, stop).ConfigureAwait(false);
            return context.Position.Covers(least) ? first : second;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return second;
        }
    }
}
