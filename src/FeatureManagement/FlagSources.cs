using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>The flags of one call of <c>AddQuicksilverFeatureManagement</c>.</summary>
internal sealed record FlagSource(SourcePlan Plan, FlagSet Flags, KeyspaceSource Follower);

/// <summary>All keyspaces with flags of an application. One that was added later wins.</summary>
internal sealed class FlagSources : IFlagSegments, IDisposable
{
    private readonly FlagSource[] _newestFirst;
    private readonly ConcurrentDictionary<string, bool> _lackedUser = new();
    private readonly object _learning = new();
    private readonly OwnFlags _own;
    private volatile bool _hasLearnt;
    private int _lackedSegments;

    /// <summary>Also 1 once their absence was logged.</summary>
    private int _hasAttributes;

    public FlagSources(IEnumerable<FlagSource> sources, ILoggerFactory logging, AttributeSource? attributes = null)
    {
        _newestFirst = [.. sources.Reverse()];
        Groups = new(_newestFirst);
        (_own, _hasAttributes) = (new(_newestFirst[0].Plan.Overrides), attributes is null ? 0 : 1);

        // An application can evaluate flags without starting its host.
        foreach (var source in _newestFirst)
        {
            (source.Plan.Logger as DeferredLogger)?.Attach(logging.CreateLogger(SourcePlan.LogCategory));
        }
    }

    /// <summary>Whether the provider that has these flags was created, for the library or for a decorator of the application.</summary>
    public bool IsProvided { get; set; }

    public ComputedGroups Groups { get; }

    public IEnumerable<KeyFlag> All =>
        _own.Names.Select(name => Find(name)!).Concat(_newestFirst.SelectMany(source => source.Flags.Current.All));

    public KeyFlag? Find(string name)
    {
        var flag = _own.Over(name, FindStored(name));
        if (_hasAttributes == 0 && flag?.Flag is { IsEnabled: true, Segments.Count: > 0 } && Interlocked.Exchange(ref _hasAttributes, 1) == 0)
        {
            _newestFirst[0].Plan.Logger.FlagLacksAttributes(flag.Name);
        }

        return flag;
    }

    public TargetingContext ContextOf(string? user, IEnumerable<string>? groups, IReadOnlyDictionary<string, object?> attributes)
    {
        ArgumentNullException.ThrowIfNull(attributes);
        _hasAttributes = 1;
        return ContextOf(user, groups, Groups.Of(user, groups, attributes, rule: null));
    }

    public static TargetingContext ContextOf(string? user, IEnumerable<string>? groups, List<string> segments) =>
        new ContextWithSegments { UserId = user, Groups = Visitors.GroupsOf(user, groups, segments) };

    /// <summary>The first valid flag of this name, else an invalid one, else null.</summary>
    private KeyFlag? FindStored(string name)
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

    /// <summary>A context that the application made itself may be another user's, so the current caller's attributes are not added to it.</summary>
    public void OnOwnContext(string name, ITargetingContext context)
    {
        if (context is not ContextWithSegments && _lackedSegments == 0 && FindStored(name)?.Flag.Segments.Count > 0
            && Interlocked.Exchange(ref _lackedSegments, 1) == 0)
        {
            _newestFirst[0].Plan.Logger.ContextLacksSegments(name);
        }
    }

    public ITargetingContext WithSegments(ITargetingContext context, AudienceRule rule) => context as ContextWithSegments
        ?? ContextOf(context.UserId, context.Groups, Groups.WithoutAttributes(context.UserId, context.Groups, rule));

    /// <summary>A plain context with the segments that need no attributes; null if the context lacks none of them.</summary>
    public TargetingContext? AddKnownSegments(ITargetingContext context, IEnumerable<string> segments) =>
        context is not ContextWithSegments && Groups.FindKnown(context.UserId, context.Groups, segments) is [_, ..] known
            ? new() { UserId = context.UserId, Groups = Visitors.GroupsOf(context.UserId, context.Groups, known) }
            : null;

    private sealed class ContextWithSegments : TargetingContext;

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
