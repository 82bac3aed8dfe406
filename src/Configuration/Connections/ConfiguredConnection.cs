using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>
/// The setting <c>ConnectionStrings:quicksilver</c> as it was when a source was added. Keyspaces are not asked for it: one that was
/// imported from an appsettings.json has the address of the developer's cluster.
/// </summary>
/// <param name="isOfTestHost">The application is being started by <c>WebApplicationFactory</c>.</param>
internal sealed class ConfiguredConnection(string? text, bool isOfTestHost)
{
    private const string Key = $"ConnectionStrings:{ConnectionSettings.Name}";

    /// <summary>May contain a secret.</summary>
    public string? Text => text;

    public bool IsOfTestHost => isOfTestHost;

    /// <summary>Of a builder that is not a configuration yet, whose sources are loaded only once for both; else null.</summary>
    public LocalOverrides? Overrides { get; private init; }

    public static ConfiguredConnection Of(IConfigurationBuilder earlier)
    {
        if (earlier is not IConfiguration current)
        {
            return Read(
                earlier.Sources, earlier, all => new ConfiguredConnection(Read(all), isOfTestHost: false) { Overrides = LocalOverrides.Of(all) });
        }

        if (TestHostPreview.Run(current, earlier.Properties) is not { } test)
        {
            return new(Read(current), isOfTestHost: false);
        }

        return new(Read(test.Sources, test) ?? Read(current), isOfTestHost: true);
    }

    public static string? Read(IConfiguration configuration) =>
        configuration is IConfigurationRoot root ? Read(root.Providers) : configuration[Key];

    public static string? Read(IEnumerable<IConfigurationSource> sources, IConfigurationBuilder builder) => Read(sources, builder, Read);

    /// <summary>Loads the sources for this alone. A stream can be read only once, so it is skipped.</summary>
    private static T Read<T>(IEnumerable<IConfigurationSource> sources, IConfigurationBuilder builder, Func<List<IConfigurationProvider>, T> read)
    {
        var providers = sources.Where(source => source is not (SettingsSource or StreamConfigurationSource))
            .Select(source => source.Build(builder)).ToList();
        try
        {
            providers.ForEach(provider => provider.Load());
            return read(providers);
        }
        finally
        {
            // A chained provider would dispose of a configuration that is still in use.
            providers.RemoveAll(provider => provider is ChainedConfigurationProvider);
            providers.ForEach(provider => (provider as IDisposable)?.Dispose());
        }
    }

    private static string? Read(IEnumerable<IConfigurationProvider> providers)
    {
        foreach (var provider in providers.Reverse())
        {
            if (provider is not SettingsProvider && provider.TryGet(Key, out var value))
            {
                return value;
            }
        }

        return null;
    }
}
