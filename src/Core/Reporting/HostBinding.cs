using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Quicksilver.Core;

/// <summary>
/// Tells a <see cref="ReportingHost"/> what the application's host does. The client compiles this file too: the two packages share only
/// Common, which depends on no other package.
/// </summary>
internal sealed class HostBinding(ReportingHost host, IServiceProvider services) : IHostedService
{
    private const string HealthTag = "rollout";

    private volatile BackgroundService[] _workers = [];

    /// <summary>As the first hosted service, so that it learns of a start that fails in the constructor of another one.</summary>
    public static void Add(IServiceCollection services, Func<IServiceProvider, ReportingHost> host)
    {
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService, HostBinding>(all => new HostBinding(host(all), all).Bind()));
        HubFilterSetup.Add(services, host);
        if (GrainCallCounter.FilterType is { } filter)
        {
            services.AddSingleton(filter, all => GrainCallCounter.Create(host(all)));
        }
    }

    public static HostReaders ReadersOf(IServiceCollection services) => HostReaders.Of(
        services.FirstOrDefault(service => service.ServiceType == typeof(HostBuilderContext))?.ImplementationInstance ?? services);

    private HostBinding Bind()
    {
        host.OnStarting(() => Array.Find(_workers, worker => worker.ExecuteTask is { IsFaulted: true })?.GetType().Name);
        host.Diagnostics = services.GetService<DiagnosticListener>();
        host.Meters = services.GetService<IMeterFactory>();
        var lifetime = services.GetService<IHostApplicationLifetime>();
        lifetime?.ApplicationStarted.Register(() => host.OnStarted(FindFailingChecksAsync));

        // Not later: health checks can fail while the application drains, and that can take longer than a reader may be silent.
        lifetime?.ApplicationStopping.Register(host.OnStopping);
        return this;
    }

    private async Task<string[]> FindFailingChecksAsync(CancellationToken limit)
    {
        if (services.GetService<HealthCheckService>() is not { } checks)
        {
            return [];
        }

        var report = await checks.CheckHealthAsync(static check => check.Tags.Contains(HealthTag), limit).ConfigureAwait(false);
        return [.. report.Entries.Where(entry => entry.Value.Status == HealthStatus.Unhealthy).Select(entry => entry.Key)];
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _workers = [.. services.GetServices<IHostedService>().OfType<BackgroundService>()];
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
