using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>Adds the client and its tables to the services of an application.</summary>
public static class ServiceCollectionExtensions
{
    /// <summary>
    /// As <see cref="QuicksilverClientHostExtensions.AddQuicksilverClient"/>, but it reads only the connection string, from the
    /// <see cref="IConfiguration"/> among the services. A further call configures the same client. If that call names other addresses
    /// or another identity, the host does not start.
    /// </summary>
    /// <param name="configure">Runs when the host starts, or when the client is first resolved. Invalid options throw then.</param>
    public static IServiceCollection AddQuicksilverClient(this IServiceCollection services, Action<QuicksilverClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ClientRegistration.Add(services, key: null, configuration: null, configure);
        return services;
    }

    /// <summary>As <see cref="QuicksilverClientHostExtensions.AddQuicksilverClient"/>, for a <c>Startup</c> class or an <c>IHostBuilder</c>.</summary>
    /// <param name="configuration">The whole configuration of the application.</param>
    [OverloadResolutionPriority(-1)]
    public static QuicksilverClientBuilder AddQuicksilverClient(
        this IServiceCollection services, IConfiguration configuration, Action<QuicksilverClientOptions>? configure = null) =>
        Add(services, key: null, configuration, configure);

    /// <summary>As <see cref="QuicksilverClientHostExtensions.AddKeyedQuicksilverClient"/>, for a <c>Startup</c> class or an <c>IHostBuilder</c>.</summary>
    /// <param name="configuration">The whole configuration of the application.</param>
    public static QuicksilverClientBuilder AddKeyedQuicksilverClient(
        this IServiceCollection services, string name, IConfiguration configuration, Action<QuicksilverClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return Add(services, name, configuration, configure);
    }

    /// <summary>As <see cref="QuicksilverClientBuilder.AddTable"/>, over the client or the embedded replica that was added before.</summary>
    public static IServiceCollection AddQuicksilverTable<T>(
        this IServiceCollection services, string keyspace, Action<TableOptions<T>>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        HostedTable<T>.Add(services, clientKey: null, keyspace, configure);
        return services;
    }

    internal static void AddReportingHost(this IServiceCollection services)
    {
        if (services.All(service => service.ServiceType != typeof(ReportingHost)))
        {
            services.AddSingleton(all => new ReportingHost
            {
                IsExpected = all.GetService<IHostApplicationLifetime>() is not null, Readers = HostBinding.ReadersOf(services),
            });
            HostBinding.Add(services, all => all.GetRequiredService<ReportingHost>());
        }
    }

    private static QuicksilverClientBuilder Add(
        IServiceCollection services, string? key, IConfiguration configuration, Action<QuicksilverClientOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        if (configuration is IConfigurationSection)
        {
            throw new ArgumentException(
                "Pass the whole configuration. The client reads ConnectionStrings and the section Quicksilver:Client.", nameof(configuration));
        }

        ClientRegistration.Add(services, key, configuration, configure);
        return new(services, key);
    }
}
