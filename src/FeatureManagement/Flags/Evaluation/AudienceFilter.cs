using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// The targeting of stored flags, for an evaluation with a context. The library's filter selects the users; this one adds what happens
/// without a user. An application's own flags are not affected, because it has another name.
/// </summary>
/// <param name="lacksUser">Called with the name of a flag that needs a user and has none.</param>
[FilterAlias(Alias)]
internal sealed class AudienceFilter(
    ContextualTargetingFilter library, Action<string>? lacksUser) : IContextualFeatureFilter<ITargetingContext>
{
    /// <summary>Without a dot: the library would also match the part after it, with the filters of the application.</summary>
    public const string Alias = "QuicksilverTargeting";

    /// <summary>Is told the name of the flag and the context of each evaluation.</summary>
    public Action<string, ITargetingContext>? Observer { get; init; }

    /// <summary>Is told the name of a flag, and the attribute by which it draws, if the caller lacks that attribute.</summary>
    public Action<string, string>? LacksAttribute { get; init; }

    /// <summary>Whether a segment is missing or invalid. A rule that excludes it selects nobody.</summary>
    public required Predicate<string> IsUnusable { get; init; }

    /// <summary>Adds the segments of a rule to a context that lacks them.</summary>
    public Func<ITargetingContext, AudienceRule, ITargetingContext>? WithSegments { get; init; }

    public Task<bool> EvaluateAsync(FeatureFilterEvaluationContext featureFilterContext, ITargetingContext appContext)
    {
        Observer?.Invoke(featureFilterContext.FeatureName, appContext);
        var rule = (AudienceRule)featureFilterContext.Settings;
        var hasUser = !string.IsNullOrEmpty(appContext.UserId);
        if (!hasUser && rule.NeedsUser)
        {
            lacksUser?.Invoke(featureFilterContext.FeatureName);
        }

        if (Array.Exists(rule.ExcludedSegments, IsUnusable))
        {
            return Task.FromResult(false);
        }

        appContext = rule.Segments.Count > 0 && WithSegments is not null ? WithSegments(appContext, rule) : appContext;
        var settings = hasUser ? rule.ForUsers : rule.WithoutUser;
        if (rule.By == CallerAttributes.User)
        {
            settings = rule.DrawnFor(appContext.UserId);
        }
        else if (rule.By is { } attribute)
        {
            var unit = Draws.FindUnit(attribute, appContext.Groups);
            settings = rule.DrawnFor(unit);
            if (unit is null)
            {
                LacksAttribute?.Invoke(featureFilterContext.FeatureName, attribute);
            }
        }

        return library.EvaluateAsync(new() { FeatureName = rule.Seed, Settings = settings }, appContext);
    }
}

/// <summary>An accessor that computes only the groups that one rule needs.</summary>
internal interface IRuleContextAccessor : ITargetingContextAccessor
{
    ValueTask<TargetingContext> GetContextAsync(AudienceRule? rule);
}

/// <summary>
/// The same for an evaluation without a context. The library would skip its filter, which turns a flag off for everybody, or on for
/// everybody if all filters must match.
/// </summary>
/// <param name="accessor">Of an application that uses <c>WithTargeting</c>.</param>
[FilterAlias(AudienceFilter.Alias)]
internal sealed class AmbientAudienceFilter(AudienceFilter filter, ITargetingContextAccessor? accessor) : IFeatureFilter
{
    public async Task<bool> EvaluateAsync(FeatureFilterEvaluationContext context)
    {
        var who = accessor switch
        {
            null => null,
            IRuleContextAccessor ours => await ours.GetContextAsync((AudienceRule)context.Settings).ConfigureAwait(false),
            _ => await accessor.GetContextAsync().ConfigureAwait(false),
        };
        return await filter.EvaluateAsync(context, who ?? new TargetingContext()).ConfigureAwait(false);
    }
}
