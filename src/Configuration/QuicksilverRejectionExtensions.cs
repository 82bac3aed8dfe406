using Quicksilver.Configuration;

namespace Microsoft.Extensions.Configuration;

/// <summary>Lets an application say that it cannot use a setting.</summary>
public static class QuicksilverRejectionExtensions
{
    /// <summary>
    /// Reports the application as unhealthy, which stops a staged rollout, until the setting or one below it changes. The configuration
    /// still returns the value. Does nothing if the configuration has no keyspace. Thread-safe, and permitted in a change callback.
    /// </summary>
    /// <param name="configuration">The whole configuration of the application, not a section.</param>
    /// <param name="path">A setting or a section, such as <c>Shop:Price</c>. It may be one that is missing.</param>
    /// <param name="reason">Operators see it, so leave out values.</param>
    public static void RejectQuicksilverSetting(this IConfiguration configuration, string path, string reason)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(path);
        ArgumentNullException.ThrowIfNull(reason);
        if (configuration is not IConfigurationRoot)
        {
            throw new ArgumentException("A section does not know its sources. Pass the whole configuration.", nameof(configuration));
        }

        // Any of the keyspaces may have had a setting that is missing now.
        var all = ProvidersOf(configuration).ToList();
        var owners = all.FindAll(provider => provider.Has(path));
        (owners.Count > 0 ? owners : all).ForEach(provider => provider.Reject(path, reason));
    }

    private static IEnumerable<SettingsProvider> ProvidersOf(IConfiguration configuration)
    {
        var providers = (configuration as IConfigurationRoot)?.Providers.ToList() ?? [];
        return providers.OfType<ChainedConfigurationProvider>().SelectMany(chained => ProvidersOf(chained.Configuration))
            .Concat(providers.OfType<SettingsProvider>());
    }
}
