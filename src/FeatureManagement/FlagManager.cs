using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>The library's manager, once all registrations of the application are known.</summary>
/// <param name="Registered">What the library created.</param>
/// <param name="InUse">The same, or a copy that has the flags and segments of the keyspaces.</param>
internal sealed record FlagManager(FeatureManager Registered, FeatureManager InUse)
{
    public static FlagManager Create(IServiceProvider services, ServiceLifetime lifetime)
    {
        var registered = services.GetRequiredService<FeatureManager>();
        DropRepeatedTimeWindows(registered);

        // The counter is not registered as an ISessionManager, because it would displace the application's own.
        registered.SessionManagers = [.. registered.SessionManagers, services.GetRequiredService<FlagCounter>()];
        var provider = services.GetRequiredService<IFeatureDefinitionProvider>();
        var options = services.GetRequiredService<IOptions<FeatureManagementOptions>>().Value;
        var sources = services.GetRequiredService<FlagSources>();

        // AddFeatureManagement(section) registers its provider again, also after ours. Any other provider is a choice of the
        // application, such as a fake in a test.
        var isOfLibrary = provider is ConfigurationFeatureDefinitionProvider;
        sources.Learn(
            () => new(registered.FeatureFilters, lifetime == ServiceLifetime.Singleton, options.IgnoreMissingFeatureFilters),
            isOfLibrary || sources.IsProvided ? null : provider.GetType().Name);
        ITargetingContextAccessor? accessor = AttributeAccessor.Find(services, lifetime) as AttributeAccessor;
        accessor ??= registered.TargetingContextAccessor is { } own ? new SegmentedManager.Accessor(own, sources) : null;
        if (!isOfLibrary && accessor is null)
        {
            return new(registered, registered);
        }

        return new(registered, new(isOfLibrary ? new FlagProvider(sources, provider) : provider, options)
        {
            FeatureFilters = registered.FeatureFilters,
            SessionManagers = registered.SessionManagers,
            Cache = registered.Cache,
            Logger = registered.Logger,
            TargetingContextAccessor = accessor,
            AssignerOptions = registered.AssignerOptions,
        });
    }

    /// <summary>Each call of <c>AddFeatureManagement</c> adds this filter again, and with two of them every schedule throws.</summary>
    private static void DropRepeatedTimeWindows(FeatureManager manager)
    {
        var repeated = manager.FeatureFilters.OfType<TimeWindowFilter>().Skip(1).ToList();
        if (repeated.Count > 0)
        {
            manager.FeatureFilters = [.. manager.FeatureFilters.Except(repeated)];
        }
    }
}
