using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// The library's manager, which assigns variants by the groups of a context and runs no filter for that. So a context that the
/// application has made itself gets its segments here.
/// </summary>
internal sealed class SegmentedManager(FeatureManager manager, FlagSources flags) : IFeatureManager, IVariantFeatureManager
{
    public IAsyncEnumerable<string> GetFeatureNamesAsync() => manager.GetFeatureNamesAsync();

    public IAsyncEnumerable<string> GetFeatureNamesAsync(CancellationToken cancellationToken) =>
        manager.GetFeatureNamesAsync(cancellationToken);

    public Task<bool> IsEnabledAsync(string feature) => manager.IsEnabledAsync(feature);

    public ValueTask<bool> IsEnabledAsync(string feature, CancellationToken cancellationToken) =>
        manager.IsEnabledAsync(feature, cancellationToken);

    public Task<bool> IsEnabledAsync<TContext>(string feature, TContext context) =>
        IsEnabledAsync(feature, context, CancellationToken.None).AsTask();

    public ValueTask<bool> IsEnabledAsync<TContext>(string feature, TContext context, CancellationToken cancellationToken) =>
        context is ITargetingContext who && ForVariants(feature, who) is { } complete
            ? manager.IsEnabledAsync(feature, complete, cancellationToken)
            : manager.IsEnabledAsync(feature, context, cancellationToken);

    public ValueTask<Variant> GetVariantAsync(string feature, CancellationToken cancellationToken) =>
        manager.GetVariantAsync(feature, cancellationToken);

    public ValueTask<Variant> GetVariantAsync(string feature, ITargetingContext context, CancellationToken cancellationToken) =>
        manager.GetVariantAsync(feature, ForVariants(feature, context) ?? context, cancellationToken);

    /// <summary>Null if the context stays. A filter of the application may need a context of the application's own type.</summary>
    private TargetingContext? ForVariants(string feature, ITargetingContext context) =>
        feature is not null && context is not null && flags.Find(feature)?.Flag.Rules is { VariantSegments: [_, ..] segments } rules
        && (context.GetType() == typeof(TargetingContext) || !rules.CustomFilters.Any())
            ? flags.AddKnownSegments(context, segments)
            : null;

    /// <summary>The same for the accessor of an application that gives no attributes. The manager asks it only for variants.</summary>
    internal sealed class Accessor(ITargetingContextAccessor own, FlagSources flags) : ITargetingContextAccessor
    {
        public async ValueTask<TargetingContext> GetContextAsync()
        {
            // The library gives the default variant for null, and would draw one for an empty context.
            var who = await own.GetContextAsync().ConfigureAwait(false);
            return who is null ? null! : flags.AddKnownSegments(who, flags.Groups.SegmentNames) ?? who;
        }
    }
}
