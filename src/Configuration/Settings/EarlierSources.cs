using Microsoft.Extensions.Configuration;

namespace Quicksilver.Configuration;

/// <summary>
/// The sources before a keyspace. A provider can hide a setting only by answering null, and the binder takes null for a value. So
/// an array must hide only what these sources have, or its items would lose the defaults of their class. Safe for concurrent use.
/// </summary>
internal sealed class EarlierSources(IConfigurationBuilder builder, IConfigurationSource own) : IDisposable
{
    /// <summary>A plain builder does not show its providers, so they are built again if needed. A stream can be read only once.</summary>
    private readonly Lazy<IConfigurationProvider[]> _copies = new(() =>
    [
        .. builder.Sources.TakeWhile(source => source != own).Where(source => source is not StreamConfigurationSource)
            .Select(source => source is SettingsSource ours ? ours.Provider! : Load(source.Build(builder))),
    ]);

    /// <summary>The configuration that has the keyspace; null as long as it is not known.</summary>
    public IConfigurationRoot? Root { get; set; } = builder as IConfigurationRoot;

    public bool Have(string path, SettingsProvider asker) => (Root?.Providers.TakeWhile(provider => provider != asker) ?? _copies.Value)
        .Any(provider => provider is SettingsProvider ours ? ours.Map.TryGet(path, out _, out _) : provider.TryGet(path, out _));

    public void Dispose()
    {
        // Only file providers have watchers. Others may be in use: a chained provider would dispose of its configuration.
        foreach (var provider in _copies.IsValueCreated ? _copies.Value.OfType<FileConfigurationProvider>() : [])
        {
            provider.Dispose();
        }
    }

    private static IConfigurationProvider Load(IConfigurationProvider provider)
    {
        provider.Load();
        return provider;
    }
}
