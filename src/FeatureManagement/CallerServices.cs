using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Finds the services of the current caller for a feature manager that is a singleton. Invariant: it never returns the root, or the
/// scope of a grain or of another request, because a scoped service there would keep its first caller. It uses reflection, because
/// the package depends on neither ASP.NET Core nor Orleans.
/// </summary>
internal sealed class CallerServices(IServiceProvider root, IServiceScopeFactory scopes)
{
    private const string RequestAccessor = "Microsoft.AspNetCore.Http.IHttpContextAccessor, Microsoft.AspNetCore.Http.Abstractions";

    private readonly Func<IServiceProvider?> _ofRequest = Follow(
        root, Type.GetType(RequestAccessor)?.GetProperty("HttpContext"),
        Type.GetType("Microsoft.AspNetCore.Http.HttpContext, Microsoft.AspNetCore.Http.Abstractions")?.GetProperty("RequestServices"));

    private readonly Func<IServiceProvider?> _ofGrain = Follow(
        root, Type.GetType("Orleans.Runtime.IGrainContextAccessor, Orleans.Core.Abstractions")?.GetProperty("GrainContext"),
        Type.GetType("Orleans.Runtime.IGrainContext, Orleans.Core.Abstractions")?.GetProperty("ActivationServices"));

    /// <summary>The manager through which the running evaluation was started, if it has a scope of its own.</summary>
    public AsyncLocal<ScopedFeatureManager?> Evaluating { get; } = new();

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<CallerServices>();
        services.AddScoped<ScopeLife>();
        if (Type.GetType(RequestAccessor) is { } accessor
            && Type.GetType("Microsoft.AspNetCore.Http.HttpContextAccessor, Microsoft.AspNetCore.Http") is { } implementation)
        {
            services.TryAddSingleton(accessor, implementation);
        }
    }

    public bool IsRoot(IServiceProvider services) => services == root;

    /// <summary>The manager for whoever resolves it from these services.</summary>
    public object Bind(SegmentedManager manager, IServiceProvider services)
    {
        // Only with Microsoft's container can a scope be told from the root.
        var request = _ofRequest();
        if (IsRoot(services) || services == request || services is not IServiceScope)
        {
            return manager;
        }

        return new ScopedFeatureManager(manager, this, services == _ofGrain() ? null : services.GetRequiredService<ScopeLife>(), request);
    }

    /// <summary>Null if the evaluation needs a new scope.</summary>
    public IServiceProvider? Find()
    {
        var request = _ofRequest();
        return Evaluating.Value switch
        {
            { Scope: null } => null,
            { Scope.Services: { } services } manager when manager.Request == request => services,
            _ => request,
        };
    }

    public AsyncServiceScope CreateScope() => scopes.CreateAsyncScope();

    private static Func<IServiceProvider?> Follow(IServiceProvider root, PropertyInfo? context, PropertyInfo? services)
    {
        if (context is null || services is null)
        {
            return static () => null;
        }

        // The accessor of Orleans needs much of the silo, which may itself need a feature manager.
        var accessor = new Lazy<object?>(() => root.GetService(context.DeclaringType!), LazyThreadSafetyMode.PublicationOnly);
        return () =>
            accessor.Value is { } found && context.GetValue(found) is { } current ? (IServiceProvider?)services.GetValue(current) : null;
    }
}

/// <summary>The services of a scope, until that scope ends. An application may keep a feature manager for longer.</summary>
internal sealed class ScopeLife(IServiceProvider services) : IDisposable
{
    public IServiceProvider? Services { get; private set; } = services;

    public void Dispose() => Services = null;
}
