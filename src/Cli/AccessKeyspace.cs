using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>The keyspace of access rights, which the first command that needs it creates.</summary>
internal static class AccessKeyspace
{
    public static async Task EnsureAsync(ICatalog catalog, CancellationToken cancellation)
    {
        try
        {
            await catalog.CreateAsync(AccessRows.Keyspace.Value, cancellation: cancellation);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.OutcomeUnknown)
        {
            // After a slow attempt it is unknown which call has created it, and that does not matter here.
            if (await catalog.FindAsync(AccessRows.Keyspace.Value, cancellation: cancellation) is null)
            {
                throw;
            }
        }
    }
}
