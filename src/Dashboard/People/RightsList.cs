using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Dashboard;

/// <summary>Who has which rights: <c>GET /api/access</c>. It has no key and no hash of a secret.</summary>
internal sealed class RightsList(AccessView view) : IRoutes
{
    public IEnumerable<Route> Routes => [Route.Json("/api/access", AdminOperation.ManageAccess, call => GetAsync(call.Cancellation))];

    public async Task<object> GetAsync(CancellationToken cancellation)
    {
        var policy = await view.GetAsync(mayBeOld: false, cancellation).ConfigureAwait(false);
        return new
        {
            Principals =
                from row in policy.Rows
                where row.Key.StartsWith(AccessRows.PrincipalPrefix, StringComparison.Ordinal)
                let name = row.Key[AccessRows.PrincipalPrefix.Length..]
                let secrets = row.Value.Keys.Count(key => StaticSecret.IdOf(key) is not null)
                select new
                {
                    Name = name, Rights = policy.OfPast(name, LogTime.None).Lines, row.Value.Roles,
                    Keys = row.Value.Keys.Count - secrets, Secrets = secrets,
                    Rules = policy.Trust.RulesOf(name).Select(rule => rule.ToString()),
                    Expires = row.Value.Expires == LogTime.None ? (long?)null : row.Value.Expires.Value,
                },
            Issuers = policy.Trust.Issuers
                .Select(named => new { Name = named.Key, named.Value.Url, named.Value.Audiences, named.Value.Regions }),
        };
    }
}
