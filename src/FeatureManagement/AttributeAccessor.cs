using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>What the application gave to <c>WithAttributes</c>.</summary>
internal sealed record AttributeSource(Func<IServiceProvider, IReadOnlyDictionary<string, object?>?> Read);

/// <summary>
/// Adds segments to the context of the application's accessor. It is not registered as an accessor, because <c>WithTargeting</c> would
/// then skip the application's own.
/// </summary>
/// <param name="scope">The services of a scoped feature manager; null for a singleton.</param>
internal sealed class AttributeAccessor(
    IServiceProvider? scope, CallerServices callers, AttributeSource source, FlagSources flags, ITargetingContextAccessor? own)
    : IRuleContextAccessor
{
    /// <summary>The application's own accessor if it gives no attributes.</summary>
    public static ITargetingContextAccessor? Find(IServiceProvider services, ServiceLifetime lifetime)
    {
        var own = services.GetService<ITargetingContextAccessor>();
        if (services.GetService<AttributeSource>() is not { } source)
        {
            return own;
        }

        var callers = services.GetRequiredService<CallerServices>();
        var scope = lifetime == ServiceLifetime.Singleton || callers.IsRoot(services) ? null : services;
        return new AttributeAccessor(scope, callers, source, services.GetRequiredService<FlagSources>(), own);
    }

    public ValueTask<TargetingContext> GetContextAsync() => GetContextAsync(rule: null);

    public async ValueTask<TargetingContext> GetContextAsync(AudienceRule? rule)
    {
        var who = own is null ? null : await own.GetContextAsync().ConfigureAwait(false);
        if (rule is { Segments.Count: 0, By: null })
        {
            return who!;
        }

        if ((scope ?? callers.Find()) is { } services)
        {
            return WithSegments(who, services, rule);
        }

        var fresh = callers.CreateScope();
        await using (fresh.ConfigureAwait(false))
        {
            return WithSegments(who, fresh.ServiceProvider, rule);
        }
    }

    private TargetingContext WithSegments(TargetingContext? who, IServiceProvider services, AudienceRule? rule)
    {
        var computed = flags.Groups.Of(who?.UserId, who?.Groups, source.Read(services), rule);

        // The library treats no context and an empty one differently, and null is its way to say the first. A rule needs to know
        // that its segments were computed.
        return computed.Count == 0 && rule is null ? who! : FlagSources.ContextOf(who?.UserId, who?.Groups, computed);
    }
}
