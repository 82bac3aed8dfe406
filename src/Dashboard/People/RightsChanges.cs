using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Gives or removes one right as <c>qs access grant</c> and <c>revoke</c> do: <c>POST /api/rights/PRINCIPAL/grant</c> and
/// <c>/revoke</c>. It reads and writes as the caller.
/// </summary>
internal sealed class RightsChanges(ClusterClients clients, DashboardOptions options) : IRoutes
{
    /// <param name="Right">The word of a right, or <c>role</c>.</param>
    /// <param name="Scope">The keyspace with its prefix, or the role. Empty for a right to the cluster.</param>
    private sealed record Request(string Right, string Scope, bool IsOpenPrefixMeant = false);

    public IEnumerable<Route> Routes => [Route.Change("/api/rights/{principal}/{change}", AdminOperation.ManageAccess, AnswerAsync)];

    private async Task AnswerAsync(RouteCall call)
    {
        if (call.Rest is not ("grant" or "revoke"))
        {
            throw RouteCall.NotFound();
        }

        clients.ThrowIfReserved(call.Context, AccessRows.Keyspace, options);
        await PageQuery.RunAsync(call.Context, clients, call.Target, query => ChangeAsync(query, call.First), writes: 1).ConfigureAwait(false);
    }

    private static async Task<object?> ChangeAsync(PageQuery query, string name)
    {
        var (request, client, stop) = (query.Read<Request>(), query.Client, query.Cancellation);
        var named = RuleOf(request);
        var rows = await AccessRowsReader.ReadAsync(client, ReadOptions.Linearizable, stop).ConfigureAwait(false);
        var policy = rows.Aggregate(AccessPolicy.Empty, (known, row) => known.WithPut(row.Key.Span, row.Entry.Value.Span));
        if (!Names.IsValid(name) || policy.FindRule(name) is not { } rule)
        {
            throw RouteCall.NotFound($"'{name}' does not exist. Add it with qs access add, or with qs access trust.");
        }

        List<string> warnings = [];
        AccessRule next;
        if (query.Route == "revoke")
        {
            var revoked = RightsChange.Revoke(policy, name, named);
            next = revoked.Rule ?? throw Conflict(revoked.Problem!);
        }
        else if (!request.IsOpenPrefixMeant && RightsChange.FindOpen(named.Grants, rule) is var (open, why))
        {
            throw new BadRequestException($"{why} For one folder, write '{open.Scope}/'.", StatusCodes.Status422UnprocessableEntity);
        }
        else
        {
            var seesAll = ClusterClients.SeesCluster(query.Context);
            warnings = await RightsChange.FindMissingAsync(client, named, seesAll, stop).ConfigureAwait(false);
            next = RightsChange.Grant(rule, named);
        }

        Key key = AccessRows.PrincipalPrefix + name;
        var read = (rule.Keys, rows.First(row => row.Key == key).Entry.Revision);
        var keyspace = client.Keyspace(AccessRows.Keyspace.Value);
        var result = await PrincipalChange.CommitAsync(keyspace, name, read, next, stop).ConfigureAwait(false);
        return result.Status == CommitStatus.ConditionFailed
            ? throw Conflict($"Another administrator has just changed '{name}', so nothing was changed. Try again.")
            : new { Warnings = warnings };
    }

    private static AccessRule RuleOf(Request request)
    {
        var (word, scope, _) = request;
        if (word == "role")
        {
            return Names.IsValid(scope) ? new() { Roles = [scope] } : throw new BadRequestException($"'{scope}' is not the name of a role.");
        }

        var right = Array.Find(Enum.GetValues<AccessRight>(), one => one != AccessRight.Unspecified && AccessRule.WordOf(one) == word);
        var grant = right switch
        {
            AccessRight.Unspecified => throw new BadRequestException($"There is no right '{word}'."),
            AccessRight.Read or AccessRight.Write or AccessRight.Evaluate or AccessRight.Manage => RightsChange.ParseScope(right, scope)
                ?? throw new BadRequestException($"'{scope}' must be {RightsChange.FormOfScope(right)}."),
            _ when scope.Length == 0 => new(right, "", default),
            _ => throw new BadRequestException($"The right '{word}' is for the whole cluster."),
        };
        return new() { Grants = [grant] };
    }

    private static BadRequestException Conflict(string why) => new(why, StatusCodes.Status409Conflict);
}
