using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Adds the client to an application.</summary>
public static class ServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IQuicksilverClient"/> as a singleton. It connects in the background when it is first resolved, and never delays the start
    /// of the application.
    /// </summary>
    public static IServiceCollection AddQuicksilverClient(this IServiceCollection services, Action<QuicksilverClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(TimeProvider.System);
        services.AddLogging();
        services.AddReportingHost();
        services.TryAddSingleton<IQuicksilverClient>(provider =>
        {
            var options = new QuicksilverClientOptions { Host = provider.GetRequiredService<ReportingHost>() };
            configure?.Invoke(options);
            return new QuicksilverClient(options, provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<ILoggerFactory>());
        });
        return services;
    }

    internal static void AddReportingHost(this IServiceCollection services)
    {
        if (services.All(service => service.ServiceType != typeof(ReportingHost)))
        {
            services.AddSingleton(all => new ReportingHost { IsExpected = all.GetService<IHostApplicationLifetime>() is not null });
            HostBinding.Add(services, all => all.GetRequiredService<ReportingHost>());
        }
    }
}
