using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>A whole flag of a keyspace wins by its name; others are the application's own.</summary>
internal sealed class FlagProvider(FlagSources sources, IFeatureDefinitionProvider own) : IFeatureDefinitionProvider
{
    public Task<FeatureDefinition> GetFeatureDefinitionAsync(string featureName) => sources.Find(featureName) switch
    {
        null => own.GetFeatureDefinitionAsync(featureName),
        { Definition: { } definition } => definition,
        var broken => OwnOrFailAsync(broken),
    };

    /// <summary>As the library does with a broken flag in a file, it fails that flag alone.</summary>
    private async Task<FeatureDefinition> OwnOrFailAsync(KeyFlag broken) =>
        await own.GetFeatureDefinitionAsync(broken.Name).ConfigureAwait(false)
            ?? throw new FeatureManagementException(FeatureManagementError.InvalidConfigurationSetting, broken.Problem);

    public async IAsyncEnumerable<FeatureDefinition> GetAllFeatureDefinitionsAsync()
    {
        var names = new HashSet<string>(FeatureManagement.FlagNames.Comparer);
        foreach (var flag in sources.All)
        {
            if (flag.Definition is { } definition && names.Add(flag.Name))
            {
                yield return await definition.ConfigureAwait(false);
            }
        }

        await foreach (var definition in own.GetAllFeatureDefinitionsAsync().ConfigureAwait(false))
        {
            if (!names.Contains(definition.Name))
            {
                yield return definition;
            }
        }
    }
}
