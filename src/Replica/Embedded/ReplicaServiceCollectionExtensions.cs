using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Adds an embedded replica to an application.</summary>
public static class ReplicaServiceCollectionExtensions
{
    /// <summary>
    /// Adds a replica that starts and stops with the host. <see cref="IQuicksilverReplica"/> and <see cref="IQuicksilverClient"/> are the same singleton.
    /// Services that are registered after it start when the replica has data (<see cref="QuicksilverReplicaOptions.StartTimeout"/>), and stop before it.
    /// The host does not start with invalid options (<see cref="ConfigurationException"/>) or an unusable data directory
    /// (<see cref="Storage.StorageException"/>). Throws <see cref="InvalidOperationException"/> if it is called twice.
    /// </summary>
    public static IServiceCollection AddQuicksilverReplica(this IServiceCollection services, Action<QuicksilverReplicaOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        if (services.Any(service => service.ServiceType == typeof(QuicksilverReplica)))
        {
            throw new InvalidOperationException("AddQuicksilverReplica was already called; a container can have one embedded replica.");
        }

        services.TryAddSingleton(TimeProvider.System);
        services.AddLogging();
        services.AddReportingHost();
        OrleansTransport.Current?.AddTo(services);
        services.AddSingleton(provider =>
        {
            var options = new QuicksilverReplicaOptions { Host = provider.GetRequiredService<ReportingHost>() };
            configure(options);
            return new QuicksilverReplica(options, provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILoggerFactory>());
        });
        services.AddSingleton<IQuicksilverReplica>(provider => provider.GetRequiredService<QuicksilverReplica>());
        services.AddSingleton<IQuicksilverClient>(provider => provider.GetRequiredService<QuicksilverReplica>());
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredService<QuicksilverReplica>());
        return services;
    }

    /// <summary>Adds a health check that fails while the replica is not ready (<see cref="IQuicksilverReplica.NotReady"/>).</summary>
    public static IHealthChecksBuilder AddQuicksilverReplica(this IHealthChecksBuilder checks, string name = "quicksilver")
    {
        ArgumentNullException.ThrowIfNull(checks);
        return checks.AddCheck<ReplicaHealthCheck>(name);
    }
}
