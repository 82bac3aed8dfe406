using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Quicksilver.Hosting.Membership;

/// <summary>Orleans' provider for a store, connected, and without a silo around it.</summary>
/// <param name="Owner">Closes the connection.</param>
internal sealed record MembershipConnection(IMembershipTable Table, IAsyncDisposable? Owner = null)
{
    /// <summary>
    /// Connects, and creates the table if the store has none. Throws <see cref="ConfigurationException"/> if the store refuses this node, and anything else if it
    /// is not ready.
    /// </summary>
    public static async Task<MembershipConnection> OpenAsync(MembershipStore store, ClusterOptions cluster, TimeProvider time, CancellationToken cancellation)
    {
        if (await MembershipStores.PrepareAsync(store, cluster, time, cancellation) is { } why)
        {
            throw new IOException(why);
        }

        var builder = new ProviderBuilder();
        builder.Services.AddLogging().AddSingleton(time).Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = (cluster.ServiceId, cluster.ClusterId));
        MembershipStores.Configure(builder, store);
        var services = builder.Services.BuildServiceProvider();
        try
        {
            var table = services.GetRequiredService<IMembershipTable>();
            await table.InitializeMembershipTableAsync(tryInitTableVersion: true, cancellation);
            return new(table, services);
        }
        catch
        {
            await services.DisposeAsync();
            throw;
        }
    }

    /// <summary>The providers can only be added to a silo builder, but need no more of it than its services.</summary>
    private sealed class ProviderBuilder : ISiloBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public IConfiguration Configuration { get; } = new ConfigurationBuilder().Build();
    }
}
