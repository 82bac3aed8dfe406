using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Puts the flags of keyspaces into the services of the library, whether the application registers those before or after.
/// </summary>
internal static class FlagServices
{
    public static IFeatureManagementBuilder AddFeatureManagement(IServiceCollection services)
    {
        ReflectedMembers.Keep();
        var isScoped = services.Any(one => one.ServiceType == typeof(IFeatureManager) && one.Lifetime == ServiceLifetime.Scoped);
        var before = services.Count;
        var classes = services.Where(one => !one.IsKeyedService && one.ServiceType.IsClass).Select(one => one.ServiceType).ToHashSet();
        var features = isScoped ? services.AddScopedFeatureManagement() : services.AddFeatureManagement();

        // Each call registers the classes of the library again, which would displace a FeatureManager that the application has set up.
        foreach (var repeated in services.Skip(before).Where(one => classes.Contains(one.ServiceType)).ToList())
        {
            services.Remove(repeated);
        }

        return features;
    }

    /// <summary>After <see cref="AddFeatureManagement"/>.</summary>
    public static void Add(IServiceCollection services, FlagSource source)
    {
        services.AddSingleton(source);
        WrapProvider(services, source);
        if (services.Any(service => service.ServiceType == typeof(FlagSources)))
        {
            return;
        }

        var lifetime = Last<FeatureManager>(services).Lifetime;
        services.AddSingleton(provider =>
        {
            // All registrations are known by now, and the library has not created a filter yet.
            ReflectedMembers.CheckOwnTypes(services);
            if (Last<FeatureManager>(services).Lifetime == ServiceLifetime.Scoped && lifetime == ServiceLifetime.Singleton
                && Last<IFeatureManager>(services).ImplementationFactory?.Target is ManagerFactory)
            {
                throw new InvalidOperationException("Call AddScopedFeatureManagement before AddQuicksilverFeatureManagement.");
            }

            // Without a host, this gives the sources their logger, and ends them with the services.
            _ = provider.GetServices<HostedSource>();
            return ActivatorUtilities.CreateInstance<FlagSources>(provider);
        });
        services.AddSingleton<IFlagSegments>(provider => provider.GetRequiredService<FlagSources>());
        services.AddSingleton<FlagCounter>();
        services.Add(new(typeof(FlagManager), provider => FlagManager.Create(provider, lifetime), lifetime));
        services.Add(new(typeof(IFeatureFilterMetadata), provider => CreateAudienceFilter(provider, isAmbient: false), lifetime));
        services.Add(new(
            typeof(IFeatureFilterMetadata),
            provider =>
                new AmbientAudienceFilter(CreateAudienceFilter(provider, isAmbient: true), AttributeAccessor.Find(provider, lifetime)),
            lifetime));
        WrapManager<IFeatureManager>(services);
        WrapManager<IVariantFeatureManager>(services);
        BindManagersToScopes(services);
        services.AddHostedService<EarlyCheck>();
    }

    /// <summary>
    /// For an application with attributes. The library's manager stays a singleton, but each resolution of it now sees the scope
    /// that asks, which has the caller's services.
    /// </summary>
    public static void BindManagersToScopes(IServiceCollection services)
    {
        if (!services.Any(service => service.ServiceType == typeof(AttributeSource)))
        {
            return;
        }

        for (var i = 0; i < services.Count; i++)
        {
            if (services[i] is { IsKeyedService: false, Lifetime: ServiceLifetime.Singleton } own
                && own.ImplementationFactory?.Target is ManagerFactory { IsOfLibrary: true } factory)
            {
                services[i] = new(own.ServiceType, factory.CreateBound, ServiceLifetime.Transient);
            }
        }
    }

    private static ServiceDescriptor Last<T>(IServiceCollection services) =>
        services.Last(service => service.ServiceType == typeof(T) && !service.IsKeyedService);

    private static AudienceFilter CreateAudienceFilter(IServiceProvider services, bool isAmbient)
    {
        var sources = services.GetRequiredService<FlagSources>();
        return new(new(services.GetService<IOptions<TargetingEvaluationOptions>>()), sources.OnMissingUser)
        {
            Observer = isAmbient ? null : sources.OnOwnContext,
            LacksAttribute = sources.Groups.OnMissingAttribute, WithSegments = sources.WithSegments,
            IsUnusable = segment => sources.Groups.Find(segment) is null,
        };
    }

    /// <summary>The provider so far stays in the container, under a key.</summary>
    private static void WrapProvider(IServiceCollection services, object key)
    {
        var own = Last<IFeatureDefinitionProvider>(services);
        services.Remove(own);
        services.Add(own switch
        {
            { ImplementationInstance: { } instance } => new ServiceDescriptor(own.ServiceType, key, instance),
            { ImplementationFactory: { } create } =>
                new ServiceDescriptor(own.ServiceType, key, (provider, _) => create(provider), own.Lifetime),
            _ => new ServiceDescriptor(own.ServiceType, key, own.ImplementationType!, own.Lifetime),
        });
        services.Add(new(own.ServiceType, Wrap, own.Lifetime));

        IFeatureDefinitionProvider Wrap(IServiceProvider provider)
        {
            var sources = provider.GetRequiredService<FlagSources>();
            var inner = provider.GetRequiredKeyedService<IFeatureDefinitionProvider>(key);
            sources.IsProvided = true;
            return inner as FlagProvider ?? new(sources, inner);
        }
    }

    /// <summary>The library registers its interfaces only once, so a later <c>AddFeatureManagement</c> leaves these in place.</summary>
    private static void WrapManager<T>(IServiceCollection services)
    {
        if (Last<T>(services) is { ImplementationFactory: { } create } own)
        {
            services[services.IndexOf(own)] = new(own.ServiceType, new ManagerFactory(create).Create, own.Lifetime);
        }
    }

    private sealed class ManagerFactory(Func<IServiceProvider, object> create)
    {
        public bool IsOfLibrary => create.Target?.GetType().Assembly == typeof(FeatureManager).Assembly;

        public object Create(IServiceProvider provider)
        {
            var created = create(provider);
            return created is FeatureManager && provider.GetRequiredService<FlagManager>() is var manager && manager.Registered == created
                ? new SegmentedManager(manager.InUse, provider.GetRequiredService<FlagSources>())
                : created;
        }

        public object CreateBound(IServiceProvider provider) =>
            provider.GetRequiredService<CallerServices>().Bind((SegmentedManager)Create(provider), provider);
    }

    /// <summary>Lets the log and the health check show an invalid flag at the start, not only after the first evaluation.</summary>
    private sealed class EarlyCheck(IServiceScopeFactory scopes) : IHostedService
    {
        public async Task StartAsync(CancellationToken cancellationToken)
        {
            var scope = scopes.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                _ = scope.ServiceProvider.GetRequiredService<FlagSources>();
                try
                {
                    _ = scope.ServiceProvider.GetRequiredService<FlagManager>();
                }
                catch (Exception e) when (e is not OutOfMemoryException)
                {
                    // A filter of the application may need a request. Then the first evaluation checks the flags, or reports this.
                    return;
                }
            }
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
