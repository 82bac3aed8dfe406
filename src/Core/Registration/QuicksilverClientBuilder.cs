using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>Adds tables to a registered client.</summary>
public sealed class QuicksilverClientBuilder
{
    private readonly string? _key;

    internal QuicksilverClientBuilder(IServiceCollection services, string? key) => (Services, _key) = (services, key);

    public IServiceCollection Services { get; }

    /// <summary>
    /// Adds <see cref="ITable{T}"/> as a singleton, with a health check. It is also a keyed service, under <see cref="TableOptions{T}.Name"/>.
    /// The host waits for its first load, unless it is optional.
    /// </summary>
    public QuicksilverClientBuilder AddTable<T>(string keyspace, Action<TableOptions<T>>? configure = null)
    {
        HostedTable<T>.Add(Services, _key, keyspace, configure);
        return this;
    }
}
