using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>For the keyspaces that the first program to need them creates, such as those of access rights and guards.</summary>
internal static class KeyspaceCreation
{
    /// <summary>The keyspace, which is created with the default settings if it does not exist.</summary>
    public static async Task<IKeyspace> EnsureKeyspaceAsync(this IQuicksilverClient client, string name, CancellationToken cancellation)
    {
        // To create a keyspace takes a right that a change of its rows does not.
        if (await client.Catalog.FindAsync(name, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is null)
        {
            try
            {
                await client.Catalog.CreateAsync(name, cancellation: cancellation).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.OutcomeUnknown)
            {
                // It does not matter here which call has created the keyspace.
                if (!await IsKnownToExistAsync(client.Catalog, name, cancellation).ConfigureAwait(false))
                {
                    throw;
                }
            }
        }

        return client.Keyspace(name);
    }

    private static async Task<bool> IsKnownToExistAsync(ICatalog catalog, string name, CancellationToken cancellation)
    {
        try
        {
            return await catalog.FindAsync(name, ReadOptions.Linearizable, cancellation).ConfigureAwait(false) is not null;
        }
        catch (QuicksilverException)
        {
            // The error of this read would say that nothing was changed.
            return false;
        }
    }
}
