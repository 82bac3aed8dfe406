using System.Reflection;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>Tells the page who its user is, and what they may do.</summary>
internal sealed class Me(DashboardOptions options, OverviewFeed feed) : IRoutes
{
    private static readonly string s_version =
        typeof(Me).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";

    public IEnumerable<Route> Routes => [Route.Json("/api/me", AdminOperation.Connect, DescribeAsync)];

    private async Task<object> DescribeAsync(RouteCall call)
    {
        var cluster = (await feed.FindAsync(call.Cancellation).ConfigureAwait(false))?.Context.Cluster;
        var who = call.Context.Features.Get<Principal>();
        var person = who is null ? null : call.Context.Features.Get<Person>();
        var operations = Enum.GetValues<AdminOperation>()
            .Where(operation => who is null ? operation != AdminOperation.Unspecified : AdminRights.Permits(who, operation)).ToList();
        return new
        {
            Name = person?.Name ?? call.By,
            Principals = (person?.Matches ?? []).Select(match => match.Principal),
            Operations = operations.Select(operation => $"{operation}"),
            MayOperate = operations.Contains(AdminOperation.SeeCluster),
            MayAdminister = operations.Contains(AdminOperation.ManageAccess),
            MayWrite = options.MayWrite && (who?.IsReadOnly != true || operations.Contains(AdminOperation.SteerCluster)),
            Version = s_version,
            Cluster = cluster is { IsNone: false } known ? known.ToString() : null,
        };
    }
}
