using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Quicksilver.Api;
using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>Puts the dashboard into a web application.</summary>
public static class DashboardEndpoints
{
    /// <summary>Adds what <see cref="MapQuicksilverDashboard"/> needs. Throws <see cref="ArgumentException"/> for options that are not usable.</summary>
    public static IServiceCollection AddQuicksilverDashboard(this IServiceCollection services, Action<DashboardOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new DashboardOptions();
        configure(options);
        return services.AddQuicksilverDashboard(options);
    }

    internal static IServiceCollection AddQuicksilverDashboard(this IServiceCollection services, DashboardOptions options)
    {
        options.ThrowIfUnusable();
        services.TryAddSingleton(TimeProvider.System);
        services.AddLogging();
        services.AddSingleton(options);
        services.AddSingleton<KeyUsers>();
        services.AddSingleton<PersonCookie>();
        services.AddSingleton<PersonGate>();
        services.AddSingleton<PersonGrains>();
        services.AddSingleton<PersonIssuer>();
        services.AddSingleton<CookieSeal>();
        services.AddSingleton<NodeVerdicts>();
        services.AddSingleton<SignOuts>();
        services.AddSingleton<AuditLog>();
        services.AddSingleton<RefusalLog>();
        services.AddSingleton<Page>();
        services.AddSingleton<KnownGateways>();
        services.TryAddSingleton<IClusterView, ClusterView>();
        services.AddSingleton<OverviewFeed>();
        services.AddSingleton<RegionNodes>();
        services.AddSingleton<KeyspaceSummaries>();
        services.AddSingleton<ClusterClients>();
        services.AddHttpApi<ClusterClients>();
        RouteTable.AddTo(services);
        services.AddSingleton<DashboardSite>();
        return services;
    }

    /// <summary>Answers all requests at a path and below it with the dashboard. It has a sign-in of its own.</summary>
    /// <param name="path">Begins with a slash, for example <c>/quicksilver</c>. Default: all of the application.</param>
    public static void MapQuicksilverDashboard(this IApplicationBuilder app, string path = "/")
    {
        ArgumentNullException.ThrowIfNull(app);
        ArgumentNullException.ThrowIfNull(path);
        var root = path.TrimEnd('/');
        var site = app.ApplicationServices.GetRequiredService<DashboardSite>();
        app.Use((context, next) =>
        {
            // As it was sent: a key can have any bytes.
            var raw = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
            if (root.Length > 0 && raw == root)
            {
                // The addresses in the page are relative.
                context.Response.Redirect($"{root}/");
                return Task.CompletedTask;
            }

            return raw.StartsWith($"{root}/", StringComparison.Ordinal) ? site.AnswerAsync(context, raw[root.Length..]) : next(context);
        });
    }
}
