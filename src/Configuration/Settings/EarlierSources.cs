using Microsoft.Extensions.Configuration;
using Quicksilver.Core;

namespace Quicksilver.Configuration;

/// <summary>
/// The sources before a keyspace. A provider can hide a setting only by answering null, and the binder takes null for a value. So
/// an item of an array cannot leave out a setting that these sources give it. Safe for concurrent use.
/// </summary>
internal sealed class EarlierSources(IConfigurationBuilder builder, IConfigurationSource own) : IDisposable
{
    /// <summary>A plain builder does not show its providers, so they are built again if needed. A stream can be read only once.</summary>
    private readonly Lazy<IConfigurationProvider[]> _copies = new(() =>
    [
        .. builder.Sources.TakeWhile(source => source != own).Where(source => source is not StreamConfigurationSource)
            .Select(source => source is SettingsSource ours ? ours.Provider! : Load(source.Build(builder))),
    ]);

    /// <summary>
    /// The last map that left out nothing, and the versions of the sources then. They are null until an array needs them.
    /// </summary>
    private (SettingsMap Map, object?[]? Versions) _checked = (SettingsMap.Empty, null);

    private volatile object _version = new();

    /// <summary>The configuration that has the keyspace; null as long as it is not known.</summary>
    public IConfigurationRoot? Root { get; set; } = builder as IConfigurationRoot;

    private IConfigurationSource Own => own;

    /// <summary>While a configuration builds its providers again, it still lists the former provider of this source.</summary>
    private IEnumerable<IConfigurationProvider> Providers =>
        Root?.Providers.TakeWhile(provider => (provider as SettingsProvider)?.Earlier.Own != own) ?? _copies.Value;

    /// <summary>The application has set a value or reloaded its configuration, of which a provider need not give notice.</summary>
    public void OnChanged() => _version = new();

    public bool Have(string path) =>
        Providers.Any(provider => provider is SettingsProvider ours ? ours.Map.TryGet(path, out _, out _) : provider.TryGet(path, out _));

    /// <summary>One fault for each setting that these sources give to an item of an array, and that the map's own item lacks.</summary>
    /// <remarks>Only the follower calls it. An array is checked again if it or one of the sources has changed.</remarks>
    public List<ReaderFault> FindLeftOut(SettingsMap map)
    {
        object?[] Versions() =>
            [_version, .. Providers.Select(provider => (provider as SettingsProvider)?.Map ?? (object?)provider.GetReloadToken())];
        var versions = _checked.Versions is null ? null : Versions();
        var arrays = map.ArraysChangedSince(versions?.SequenceEqual(_checked.Versions!) == false ? SettingsMap.Empty : _checked.Map)
            .Where(array => map.GetChildKeys([], array).Any(item => map.HasChildren($"{array}:{item}"))).ToList();
        versions ??= arrays.Count > 0 ? Versions() : null;
        List<ReaderFault> faults =
        [
            .. from array in arrays
            from path in FindLeftOut(map, array)
            select new ReaderFault(
                $"setting {path}",
                $"The array '{array}' leaves out '{path}', which an earlier source such as appsettings.json sets, and .NET cannot hide. "
                    + "Set it in the keyspace too, or remove the array from that source."),
        ];
        _checked = faults.Count == 0 ? (map, versions) : _checked;
        return faults;
    }

    public void Dispose()
    {
        // Only file providers have watchers. Others may be in use: a chained provider would dispose of its configuration.
        foreach (var provider in _copies.IsValueCreated ? _copies.Value.OfType<FileConfigurationProvider>() : [])
        {
            provider.Dispose();
        }
    }

    private IEnumerable<string> FindLeftOut(SettingsMap map, string section)
    {
        var names = Providers.SelectMany(provider =>
            provider is SettingsProvider ours ? ours.Map.GetChildKeys([], section) : provider.GetChildKeys([], section));
        var isObject = !map.IsArray(section);
        return names.Distinct(StringComparer.OrdinalIgnoreCase).Select(name => $"{section}:{name}").SelectMany(path =>
            map.IsArray(path) ? []
            : map.HasChildren(path) ? FindLeftOut(map, path)
            : isObject && !map.TryGet(path, out _, out _) && Have(path) ? [path]
            : []);
    }

    private static IConfigurationProvider Load(IConfigurationProvider provider)
    {
        provider.Load();
        return provider;
    }
}
