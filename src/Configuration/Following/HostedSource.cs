using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>A source in a host: it gets the host's logging, has a health check, and stops when the host is disposed.</summary>
internal sealed class HostedSource(Func<KeyspaceSource> follower, SourcePlan plan, IConfiguration configuration)
    : IHostedService, IDisposable
{
    /// <summary>To be called before the follower starts.</summary>
    public static void Prepare(IServiceCollection registered, SourcePlan plan)
    {
        plan.Host.Readers = HostBinding.ReadersOf(registered);
        plan.Host.IsExpected |= registered.Any(service => service.ServiceType == typeof(IHostApplicationLifetime));
        plan.Host.Readers.ClaimCacheFile(plan.CacheFile);
    }

    /// <param name="follower">The current one: configuration builds its providers again when its sources change.</param>
    public static void Add(IServiceCollection registered, SourcePlan plan, Func<KeyspaceSource> follower)
    {
        var number = PlansOf(registered).Count(other => other.Keyspace == plan.Keyspace) + 1;
        var name = number == 1 ? $"quicksilver:{plan.Keyspace}" : $"quicksilver:{plan.Keyspace}:{number}";
        registered.AddHealthChecks().AddCheck(name, () => follower().Health(), ["quicksilver"]);
        HostBinding.Add(registered, _ => plan.Host);
        registered.AddSingleton(new Registration(plan, follower));

        // Without a host, the flags resolve it at their first use.
        registered.AddSingleton(plan.Host.IsExpected ? typeof(IHostedService) : typeof(HostedSource), services =>
        {
            (plan.Logger as DeferredLogger)?.Attach(services.GetRequiredService<ILoggerFactory>().CreateLogger(SourcePlan.LogCategory));
            plan.Validators.Find(registered, services);
            plan.Monitors.Find(registered, services);
            return new HostedSource(follower, plan, services.GetRequiredService<IConfiguration>());
        });
    }

    /// <summary>All of an application, also those that were added to its configuration without the host.</summary>
    public static IEnumerable<KeyspaceSource> FollowersOf(IServiceProvider services)
    {
        var providers = (services.GetService<IConfiguration>() as IConfigurationRoot)?.Providers ?? [];
        return services.GetServices<Registration>().Select(source => source.Follower())
            .Union(providers.OfType<SettingsProvider>().Select(provider => provider.Follower));
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (plan.Validators.All.Count > 0)
        {
            // The first state was loaded before the validators existed.
            follower().ApplyAgain(static () => { });
        }

        plan.ThrowIfRedirected(ConfiguredConnection.Read(configuration));
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => follower().Dispose();

    private static IEnumerable<SourcePlan> PlansOf(IServiceCollection registered) => registered
        .Where(service => service.ServiceType == typeof(Registration))
        .Select(service => ((Registration)service.ImplementationInstance!).Plan);

    private sealed record Registration(SourcePlan Plan, Func<KeyspaceSource> Follower);
}
