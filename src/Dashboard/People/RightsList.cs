using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Who has which rights: <c>GET /api/access</c>. It has no key and no hash of a secret.</summary>
internal sealed class RightsList(ClusterClients clients, DashboardOptions options) : IRoutes
{
    public IEnumerable<Route> Routes => [Route.Json("/api/access", AdminOperation.ManageAccess, GetAsync)];

    private async Task<object> GetAsync(RouteCall call)
    {
        var session = new Parameters(call.Context, call.Target.Query).Session();
        var client = await clients.OpenAsync(call.Context, session, writes: 0).ConfigureAwait(false);
        var policy = await ReadAsync(client, call).ConfigureAwait(false);
        var times = LoggedClient.CorrectionsOf(client);
        return new
        {
            MayChange = options.MayWrite && Guard.ProblemOfKeyspace(AccessRows.Keyspace.Value, options) is null,

            // The dashboard has read the rights without any proof of who it is, so every other caller can do the same.
            IsEnforced = clients.Connection.Transport is not null || options.Relay is not null,
            AreCertificatesLimited = policy.Certificates == CertificateMode.Limited,
            Principals =
                from row in policy.Rows
                where row.Key.StartsWith(AccessRows.PrincipalPrefix, StringComparison.Ordinal)
                let name = row.Key[AccessRows.PrincipalPrefix.Length..]
                let secrets = row.Value.Keys.Count(key => StaticSecret.IdOf(key) is not null)
                select new
                {
                    Name = name, Rights = policy.OfPast(name, LogTime.None).Lines, Given = RightsChange.LinesOf(row.Value).Distinct(),
                    Keys = row.Value.Keys.Count - secrets, Secrets = secrets,
                    Rules = policy.Trust.RulesOf(name).Select(rule => rule.ToString()),
                    Expires = row.Value.Expires == LogTime.None ? (long?)null : times.ToWall(row.Value.Expires).Value,
                },
            Issuers = policy.Trust.Issuers
                .Select(named => new { Name = named.Key, named.Value.Url, named.Value.Audiences, named.Value.Regions }),
        };
    }

    /// <summary>The rows are read as the caller, and only shown.</summary>
    private async Task<AccessPolicy> ReadAsync(IQuicksilverClient client, RouteCall call)
    {
        var rows = await AccessRowsReader.ReadAsync(client, ReadOptions.Session, call.Cancellation).ConfigureAwait(false);
        var block = new ByteWriter();
        rows.ForEach(row => AccessRowBlock.WriteRow(block, row.Key.Span, row.Entry.Value.Span));
        var stored = PolicyOf(block.WrittenSpan);

        // The rows of a paused node lack later removals, which it enforces all the same.
        var newest = await clients.ReadNewestAccessAsync().ConfigureAwait(false);
        return newest is null || newest.Rows.Span.SequenceEqual(block.WrittenSpan)
            ? stored
            : stored.NarrowedBy(PolicyOf(newest.Rows.Span));
    }

    private static AccessPolicy PolicyOf(ReadOnlySpan<byte> rows)
    {
        var policy = AccessPolicy.Empty;
        for (var reader = new ByteReader(rows); reader.Remaining > 0;)
        {
            policy = policy.WithPut(AccessRowBlock.ReadRow(ref reader, out var value), value);
        }

        return policy;
    }
}
