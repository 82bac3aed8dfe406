using Quicksilver.Api;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Keyspaces as their user has them: <c>GET /api/keyspaces?prefix=&amp;after=</c>, and <c>POST /api/keyspaces/KEYSPACE/summary</c>
/// and <c>/outlook</c>.
/// </summary>
internal sealed class KeyspaceRoutes(
    ClusterClients clients, KeyspaceSummaries summaries, OverviewFeed feed, DashboardOptions options) : IRoutes
{
    private const string Root = "/api/keyspaces";

    /// <param name="Key">That was just written.</param>
    private sealed record OutlookRequest(byte[] Key);

    public IEnumerable<Route> Routes => [Route.Json(Root, AdminOperation.Connect, ListAsync), Route.Query(Root, clients, AnswerAsync)];

    private async Task<object> ListAsync(RouteCall call)
    {
        var (context, asked) = (call.Context, call.Context.Request.Query);
        var client = await clients.OpenAsync(context, new Parameters(context, call.Target.Query).Session(), 0).ConfigureAwait(false);
        var page = await summaries.ListCountedAsync(context, client, new(SummaryKind.List, $"{asked["prefix"]}", asked["after"]))
            .ConfigureAwait(false);
        return new { Keyspaces = page.Keyspaces.Select(Describe), page.Next, MayCreate = page.MayCreate && options.MayWrite };
    }

    private async Task<object?> AnswerAsync(PageQuery query)
    {
        var keyspace = await summaries.GetAsync(query.Context, query.Client, query.Keyspace.Name).ConfigureAwait(false);
        switch (query.Route)
        {
            case "summary":
                var overview = keyspace.Readable.Length == 0 ? null : await feed.FindAsync(query.Cancellation).ConfigureAwait(false);
                var isOperator = ClusterClients.SeesCluster(query.Context);
                var reach = RegionReach.Of(overview, KeyspaceSummaries.StateOf(keyspace), withNames: isOperator);
                return new { Keyspace = Describe(keyspace), Reach = reach };
            case "outlook" when KeyspaceSummaries.StateOf(keyspace) is { } state:
                Key[] keys = [Key.From(query.Read<OutlookRequest>().Key)];
                var (course, _) = await WriteOutlook.DescribeAsync(new(query.Client), keyspace.Name, state, keys, query.Cancellation)
                    .ConfigureAwait(false);
                return new { Text = course };
            default:
                return null;
        }
    }

    private object Describe(KeyspaceSummary keyspace)
    {
        var mayChange = options.MayWrite && Guard.ProblemOfKeyspace(keyspace.Name, options) is null;
        return new
        {
            keyspace.Name, keyspace.Source, keyspace.IsStaged, keyspace.SeesRings, keyspace.MaySteer,
            Readable = keyspace.Readable.Select(prefix => prefix.Memory),
            Writable = keyspace.Writable.Where(_ => mayChange).Select(prefix => prefix.Memory),
            MayDelete = mayChange && keyspace is { MayManage: true, IsStaged: false } && SystemKeyspaces.Find(keyspace.Name) is null,
            Rollout = RolloutRoutes.Describe(keyspace),
            HasFlags = HasFlags(keyspace),
            Contents = keyspace.Contents is { } contents
                ? new { contents.Keys, contents.Bytes, contents.IsExact, contents.IsEstimate, ChangedAt = contents.ChangedAt.Value }
                : null,
        };
    }

    /// <summary>A guess, which only chooses the first page: nothing marks a keyspace of flags.</summary>
    private static bool HasFlags(KeyspaceSummary keyspace) => keyspace.Contents?.Samples is { Length: > 0 } samples
        ? 2 * samples.Count(value => FlagView.IsFlag(Flag.Read("", TextFile.TextOf(value.Span)))) > samples.Length
        : keyspace.Name.Contains("flag", StringComparison.Ordinal);
}
