using Microsoft.Extensions.Configuration;

namespace Quicksilver.Configuration;

/// <summary>
/// Warns of an array that inherits items from an earlier source. .NET merges arrays by index, so an item that was removed from the
/// keyspace comes back from appsettings.json. Safe for concurrent use.
/// </summary>
internal sealed class MergedArrays(IConfigurationRoot root, SourcePlan plan)
{
    /// <summary>A provider scans all its settings to list one section. This limit keeps a reload linear in the size of a source.</summary>
    private const int MaxListedSections = 250;

    private const int MaxWarningsPerCheck = 10;

    private readonly object _gate = new();
    private HashSet<string> _merged = [];

    /// <summary>Logs each array once, until it inherits nothing any more.</summary>
    public void Check(KeyspaceFollower follower)
    {
        lock (_gate)
        {
            var providers = ProvidersOf(root).ToList();
            var at = providers.FindIndex(provider => (provider as SettingsProvider)?.Follower == follower);
            if (at < 0)
            {
                return;
            }

            var own = ((SettingsProvider)providers[at]).Map;
            var sections = own.Arrays.SelectMany(SelfAndParents).ToHashSet(StringComparer.OrdinalIgnoreCase);
            var merged = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
            var warnings = 0;
            foreach (var earlier in providers.Take(own.Arrays.Count > 0 ? at : 0))
            {
                // Our own provider would take a listing for a use of its settings, which a rollout waits for.
                var settings = earlier is SettingsProvider ours
                    ? ours.Map.Paths
                    : ListSettings(earlier, section => sections.Contains(section) || ArrayAbove(section, own) is not null);
                foreach (var setting in settings.Where(setting => !own.TryGet(setting, out _, out _)))
                {
                    if (ArrayAbove(setting, own) is { } array && merged.Add(array) && !_merged.Contains(array)
                        && ++warnings <= MaxWarningsPerCheck)
                    {
                        plan.Logger.ArrayMerged(array, plan.Keyspace, setting, earlier.ToString() ?? "");
                    }
                }
            }

            _merged = merged;
        }
    }

    private static IEnumerable<IConfigurationProvider> ProvidersOf(IConfigurationRoot configuration) => configuration.Providers.SelectMany(
        provider => provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? ProvidersOf(inner) : [provider]);

    /// <summary>The settings that have a value, at the top level and in the sections that are wanted.</summary>
    private static IEnumerable<string> ListSettings(IConfigurationProvider provider, Func<string, bool> isWanted)
    {
        var waiting = new Stack<string?>([null]);
        for (var listed = 0; listed < MaxListedSections && waiting.TryPop(out var section); listed++)
        {
            foreach (var child in provider.GetChildKeys([], section).Distinct())
            {
                var path = section is null ? child : ConfigurationPath.Combine(section, child);
                if (provider.TryGet(path, out var value) && !string.IsNullOrEmpty(value))
                {
                    yield return path;
                }
                else if (isWanted(path))
                {
                    waiting.Push(path);
                }
            }
        }
    }

    private static string? ArrayAbove(string path, SettingsMap own) => SelfAndParents(path).Skip(1).FirstOrDefault(own.Arrays.Contains);

    private static IEnumerable<string> SelfAndParents(string path)
    {
        for (var section = path; section is not null; section = ConfigurationPath.GetParentPath(section))
        {
            yield return section;
        }
    }
}
