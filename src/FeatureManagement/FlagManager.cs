using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>The library's manager, once all registrations of the application are known.</summary>
/// <param name="Registered">What the library created.</param>
/// <param name="InUse">The same, or a copy that has the flags of the keyspaces.</param>
internal sealed record FlagManager(FeatureManager Registered, FeatureManager InUse)
{
    public static FlagManager Create(IServiceProvider services, ServiceLifetime lifetime)
    {
        var registered = services.GetRequiredService<FeatureManager>();
        var provider = services.GetRequiredService<IFeatureDefinitionProvider>();
        var options = services.GetRequiredService<IOptions<FeatureManagementOptions>>().Value;
        var sources = services.GetRequiredService<FlagSources>();

        // AddFeatureManagement(section) registers its provider again, also after ours. Any other provider is a choice of the
        // application, such as a fake in a test.
        var isOfLibrary = provider is ConfigurationFeatureDefinitionProvider;
        sources.Learn(
            () => new(registered.FeatureFilters, lifetime == ServiceLifetime.Singleton, options.IgnoreMissingFeatureFilters),
            isOfLibrary || sources.IsProvided ? null : provider.GetType().Name);
        if (!isOfLibrary)
        {
            return new(registered, registered);
        }

        return new(registered, new(new FlagProvider(sources, provider), options)
        {
            FeatureFilters = registered.FeatureFilters,
            SessionManagers = registered.SessionManagers,
            Cache = registered.Cache,
            Logger = registered.Logger,
            TargetingContextAccessor = registered.TargetingContextAccessor,
            AssignerOptions = registered.AssignerOptions,
        });
    }
}
