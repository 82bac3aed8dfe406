using System.Reflection;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Tells the page who its user is, and what they may do.</summary>
internal sealed class Me(DashboardOptions options, OverviewFeed feed, ClusterClients clients, TimeProvider time) : IRoutes
{
    private static readonly string s_version =
        typeof(Me).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "";

    public IEnumerable<Route> Routes => [Route.Json("/api/me", AdminOperation.Connect, DescribeAsync)];

    private async Task<object> DescribeAsync(RouteCall call)
    {
        var cluster = (await feed.FindAsync(call.Cancellation).ConfigureAwait(false))?.Context.Cluster;
        var features = call.Context.Features;
        var (person, rights) = (features.Get<Person>(), features.Get<CallerRights>());
        var operations = rights?.Operations ?? Array.FindAll(Enum.GetValues<AdminOperation>(), one => one != AdminOperation.Unspecified);
        return new
        {
            Name = person?.Name ?? call.By,
            Principals = (features.Get<PersonVerdict>()?.Principals ?? []).OrderBy(principal => principal != person!.As),
            ActsAs = person?.As,
            IsRenewalDue = person is { Refresh: not null } && time.GetUtcNow() >= person.Confirmed + Person.RenewAfter,
            Operations = operations.Select(operation => $"{operation}"),
            MayOperate = operations.Contains(AdminOperation.SeeCluster),
            MayAdminister = operations.Contains(AdminOperation.ManageAccess),
            MayWrite = options.MayWrite && rights?.MayWrite != false,
            Version = s_version,
            Cluster = cluster is { IsNone: false } known ? known.ToString() : null,
            ClusterName = options.ClusterName
                ?? (clients.Connection.Transport is { } transport ? PeerUris.PartsOf(transport.Current.Own)?[0] : null)
                ?? options.GivenGateways[0],

            // A person has signed in with qs, and cannot use a gateway port.
            Connection = options.Connection ?? (person is null ? new() { ["--gateway"] = options.GivenGateways[0] } : []),
            UsesToken = person is not null || options.Relay is not null,
            options.DevelopmentNodes,
        };
    }
}
