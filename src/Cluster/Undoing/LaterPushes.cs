using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Finds kill switches. If its key already has the value in the writers' keyspace, a kill switch is only an order.</summary>
internal static class LaterPushes
{
    private const int PageSize = 100;

    /// <summary>The keys that were pushed to all rings after a revision, with their authors. Null if the caller may not see that.</summary>
    public static async Task<Dictionary<Key, string?>?> FindAsync(
        IQuicksilverClient client, string keyspace, Revision after, CancellationToken cancellation)
    {
        var orders = client.Keyspace(RolloutNames.Keyspace.Value).History;
        Dictionary<Key, string?> pushed = [];
        try
        {
            Revision? before = null;
            do
            {
                var page = await orders.ReadPageAsync(keyspace + RolloutNames.OrderSuffix, before, PageSize, cancellation)
                    .ConfigureAwait(false);
                foreach (var order in page.Versions.Where(version => version.Revision > after && version.Entry is not null))
                {
                    foreach (var key in RolloutOrder.Read(order.Entry!.Value.Span)?.Keys ?? [])
                    {
                        pushed.TryAdd(Key.From(key.Key), order.Principal);
                    }
                }

                before = page.Next;
            }
            while (before > after);
            return pushed;
        }
        catch (QuicksilverException e) when (StagedPast.IsOutOfReach(e))
        {
            return null;
        }
    }
}
