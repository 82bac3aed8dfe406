using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>The flags of one call of <c>AddQuicksilverFeatureManagement</c>.</summary>
internal sealed record FlagSource(SourcePlan Plan, FlagSet Flags, KeyspaceFollower Follower);

/// <summary>All keyspaces with flags of an application. One that was added later wins.</summary>
internal sealed class FlagSources : IDisposable
{
    private readonly FlagSource[] _newestFirst;
    private readonly ConcurrentDictionary<string, bool> _lackedUser = new();
    private readonly object _learning = new();
    private volatile bool _hasLearnt;

    public FlagSources(IEnumerable<FlagSource> sources, ILoggerFactory logging)
    {
        _newestFirst = [.. sources.Reverse()];

        // An application can evaluate flags without starting its host.
        foreach (var source in _newestFirst)
        {
            (source.Plan.Logger as DeferredLogger)?.Attach(logging.CreateLogger(SourcePlan.LogCategory));
        }
    }

    /// <summary>Whether the provider that has these flags was created, for the library or for a decorator of the application.</summary>
    public bool IsProvided { get; set; }

    public IEnumerable<KeyFlag> All => _newestFirst.SelectMany(source => source.Flags.All);

    /// <summary>The first valid flag of this name, else an invalid one, else null.</summary>
    public KeyFlag? Find(string name)
    {
        KeyFlag? broken = null;
        foreach (var source in _newestFirst)
        {
            var flag = source.Flags.Find(name);
            if (flag is { Fault: null })
            {
                return flag;
            }

            broken ??= flag;
        }

        return broken;
    }

    /// <summary>Checks the flags against the application's filters. Only the first call has an effect, and others wait for it.</summary>
    /// <param name="otherProvider">The type that replaces these flags, or null.</param>
    public void Learn(Func<RegisteredFilters> readFilters, string? otherProvider)
    {
        if (_hasLearnt)
        {
            return;
        }

        lock (_learning)
        {
            foreach (var (plan, flags, follower) in _hasLearnt ? [] : _newestFirst)
            {
                var conflict =
                    otherProvider is null ? null : $"The provider {otherProvider} was registered later and replaces these flags.";
                follower.ApplyAgain(() => flags.Learn(readFilters(), conflict));
                if (otherProvider is not null)
                {
                    plan.Logger.FlagsReplaced(plan.Keyspace, otherProvider);
                }
            }

            _hasLearnt = true;
        }
    }

    public void OnMissingUser(string name)
    {
        if (!_lackedUser.ContainsKey(name) && _lackedUser.TryAdd(name, true))
        {
            Array.Find(_newestFirst, source => source.Flags.Find(name) is not null)?.Plan.Logger.FlagLacksUser(name);
        }
    }

    /// <summary>For a host that is disposed without having been started.</summary>
    public void Dispose() => Array.ForEach(_newestFirst, source => source.Follower.Dispose());
}
