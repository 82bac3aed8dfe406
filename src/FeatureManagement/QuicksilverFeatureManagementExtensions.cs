using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.FeatureManagement;
using Quicksilver.Configuration;
using Quicksilver.FeatureManagement;

namespace Microsoft.Extensions.Hosting;

/// <summary>
/// Adds feature management with the flags of a keyspace, one per key, which change while the application runs. Loading blocks for up to
/// <see cref="QuicksilverSourceOptions.StartTimeout"/>, and throws <see cref="InvalidOperationException"/> with the cause if there is no state by then.
/// </summary>
public static class QuicksilverFeatureManagementExtensions
{
    /// <summary>Adds the flags, with logging and a health check. A flag that the keyspace lacks is taken from the application's own.</summary>
    /// <param name="prefixes">As <see cref="QuicksilverSourceOptions.Prefixes"/>.</param>
    public static IFeatureManagementBuilder AddQuicksilverFeatureManagement(this IHostApplicationBuilder builder, string keyspace, params string[] prefixes) =>
        builder.AddQuicksilverFeatureManagement(keyspace, options => Array.ForEach(prefixes, options.Prefixes.Add));

    /// <summary>Adds the flags, with logging and a health check. A flag that the keyspace lacks is taken from the application's own.</summary>
    public static IFeatureManagementBuilder AddQuicksilverFeatureManagement(
        this IHostApplicationBuilder builder, string keyspace, Action<QuicksilverSourceOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        return builder.Services.AddQuicksilverFeatureManagement(builder.Configuration, keyspace, configure);
    }

    /// <summary>Adds the flags in a <c>Startup</c> class or an <c>IHostBuilder</c>, with logging and a health check.</summary>
    /// <param name="configuration">The whole configuration of the application, which has the connection string.</param>
    public static IFeatureManagementBuilder AddQuicksilverFeatureManagement(
        this IServiceCollection services, IConfiguration configuration, string keyspace, Action<QuicksilverSourceOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configuration);
        var options = new QuicksilverSourceOptions();
        configure?.Invoke(options);
        var plan = SourcePlan.In(configuration, keyspace, options);
        HostedSource.Prepare(services, plan);

        // Without a host, the library would lack these two.
        services.AddLogging().TryAddSingleton(configuration);
        var features = FlagServices.AddFeatureManagement(services);
        var flags = new FlagSet(plan);
        var follower = new KeyspaceSource(plan, flags.Apply);
        follower.Start();
        HostedSource.Add(services, plan, () => follower);
        FlagServices.Add(services, new(plan, flags, follower));
        return features;
    }

    /// <summary>
    /// Puts the current caller into segments, for each evaluation without a context. It works before, after or without <c>WithTargeting</c>.
    /// </summary>
    /// <param name="attributes">
    /// Returns the caller's attributes, as <see cref="IFlagSegments.ContextOf"/> takes them, or null for none. It is called for each
    /// evaluation that may need them, on any thread. It gets the services of the current request, or of the scope from which a job has
    /// resolved the feature manager. In a grain, and outside of any scope, it gets a new scope for each call.
    /// </param>
    public static IFeatureManagementBuilder WithAttributes(
        this IFeatureManagementBuilder builder, Func<IServiceProvider, IReadOnlyDictionary<string, object?>?> attributes)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(attributes);
        builder.Services.AddSingleton(new AttributeSource(attributes));
        CallerServices.AddTo(builder.Services);
        FlagServices.BindManagersToScopes(builder.Services);
        return builder;
    }
}
