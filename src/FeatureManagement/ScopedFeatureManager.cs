using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>The singleton manager, as a job or a grain has resolved it. It tells <see cref="CallerServices"/> who evaluates.</summary>
internal sealed class ScopedFeatureManager(SegmentedManager manager, CallerServices callers, ScopeLife? scope, IServiceProvider? request)
    : IFeatureManager, IVariantFeatureManager
{
    /// <summary>Null for a grain, whose scope serves many callers.</summary>
    public ScopeLife? Scope => scope;

    /// <summary>The services of the HTTP request during which it was resolved, or null.</summary>
    public IServiceProvider? Request => request;

    public IAsyncEnumerable<string> GetFeatureNamesAsync() => manager.GetFeatureNamesAsync();

    public IAsyncEnumerable<string> GetFeatureNamesAsync(CancellationToken cancellationToken) =>
        manager.GetFeatureNamesAsync(cancellationToken);

    public Task<bool> IsEnabledAsync(string feature) => IsEnabledAsync(feature, CancellationToken.None).AsTask();

    public Task<bool> IsEnabledAsync<TContext>(string feature, TContext context) =>
        IsEnabledAsync(feature, context, CancellationToken.None).AsTask();

    public ValueTask<Variant> GetVariantAsync(string feature, ITargetingContext context, CancellationToken cancellationToken) =>
        manager.GetVariantAsync(feature, context, cancellationToken);

    public async ValueTask<bool> IsEnabledAsync(string feature, CancellationToken cancellationToken)
    {
        callers.Evaluating.Value = this;
        return await manager.IsEnabledAsync(feature, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<bool> IsEnabledAsync<TContext>(string feature, TContext context, CancellationToken cancellationToken)
    {
        callers.Evaluating.Value = this;
        return await manager.IsEnabledAsync(feature, context, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<Variant> GetVariantAsync(string feature, CancellationToken cancellationToken)
    {
        callers.Evaluating.Value = this;
        return await manager.GetVariantAsync(feature, cancellationToken).ConfigureAwait(false);
    }
}
