using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Opens live tables without dependency injection.</summary>
public static class KeyspaceTableExtensions
{
    /// <summary>
    /// Returns a table once it has loaded, or at once if it is optional. It follows the keyspace until it is disposed. Throws
    /// <see cref="QuicksilverException"/> with the cause if the load makes no progress for <see cref="TableOptions{T}.StartTimeout"/>,
    /// if the keys do not fit into memory, or if there are many values and none can be read as the type.
    /// </summary>
    public static async Task<LiveTable<T>> OpenTableAsync<T>(
        this IKeyspace keyspace, TableOptions<T>? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        options?.ThrowIfUnusable();
        var table = LiveTable<T>.Start(keyspace, options ?? new());
        try
        {
            await table.WaitForStartAsync(cancellation).ConfigureAwait(false);
            return table;
        }
        catch
        {
            await table.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
