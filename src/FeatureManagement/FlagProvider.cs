using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>A whole flag of the keyspace wins by its name; others are the application's own.</summary>
internal sealed class FlagProvider(FlagSet flags, IFeatureDefinitionProvider own, KeyspaceFollower follower, ServiceLifetime lifetime) : IFeatureDefinitionProvider, IDisposable
{
    public Task<FeatureDefinition> GetFeatureDefinitionAsync(string featureName) => flags.Current.GetValueOrDefault(featureName) switch
    {
        null => own.GetFeatureDefinitionAsync(featureName),
        { Definition: { } definition } => definition,
        var broken => OwnOrFailAsync(broken),
    };

    /// <summary>As the library does with a broken flag in a file, it fails that flag alone.</summary>
    private async Task<FeatureDefinition> OwnOrFailAsync(Flag broken) =>
        await own.GetFeatureDefinitionAsync(broken.Name).ConfigureAwait(false)
            ?? throw new FeatureManagementException(FeatureManagementError.InvalidConfigurationSetting, broken.Problem);

    public async IAsyncEnumerable<FeatureDefinition> GetAllFeatureDefinitionsAsync()
    {
        var current = flags.Current;
        foreach (var flag in current.Values)
        {
            if (flag.Definition is { } definition)
            {
                yield return await definition.ConfigureAwait(false);
            }
        }

        await foreach (var definition in own.GetAllFeatureDefinitionsAsync().ConfigureAwait(false))
        {
            if (current.GetValueOrDefault(definition.Name)?.Definition is null)
            {
                yield return definition;
            }
        }
    }

    /// <summary>For a host that is disposed without having been started.</summary>
    public void Dispose()
    {
        if (lifetime == ServiceLifetime.Singleton)
        {
            follower.Dispose();
        }
    }
}
