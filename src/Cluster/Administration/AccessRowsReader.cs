using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

internal static class AccessRowsReader
{
    /// <summary>The rows of <see cref="AccessRows.Keyspace"/>; none if it does not exist, or the caller has no right to know.</summary>
    public static async Task<List<Row>> ReadAsync(IQuicksilverClient client, ReadOptions options, CancellationToken cancellation)
    {
        var name = AccessRows.Keyspace.Value;
        return await client.Catalog.FindAsync(name, options, cancellation).ConfigureAwait(false) is null
            ? []
            : await client.Keyspace(name).ScanAsync(cancellation: cancellation).ToListAsync(cancellation).ConfigureAwait(false);
    }
}
