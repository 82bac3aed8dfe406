using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Quicksilver.Dashboard;

/// <summary>The routes that the features declare.</summary>
internal sealed class RouteTable(IEnumerable<IRoutes> features)
{
    /// <summary>The longest root first.</summary>
    public IReadOnlyList<Route> All { get; } =
        [.. features.SelectMany(feature => feature.Routes).OrderByDescending(route => route.Root.Length)];

    public static void AddTo(IServiceCollection services)
    {
        var types = typeof(IRoutes).Assembly.GetTypes().Where(type => type.IsClass && type.IsAssignableTo(typeof(IRoutes))).ToList();
        types.ForEach(services.TryAddSingleton);
        services.AddSingleton(provider => new RouteTable(types.Select(provider.GetRequiredService).Cast<IRoutes>()));
    }

    /// <summary>Null for a file of the page. A path has one route.</summary>
    public Route? Find(string path) => All.FirstOrDefault(route => route.Matches(path));
}
