using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Undoes a change of the audit: <c>POST /api/undo/KEYSPACE/preview</c>, <c>/values</c> and <c>/run</c>. The dashboard keeps no plan.
/// A run plans again, and writes only if its plan has the digest of the preview, so a repeated request cannot write twice.
/// </summary>
internal sealed class UndoRoutes(
    ClusterClients clients, KeyspaceSummaries summaries, DashboardOptions options, AuditLog log, TimeProvider time,
    IHostApplicationLifetime lifetime) : IRoutes
{
    private const int MaxValues = 50, ReadsAtOnce = 10, MaxBodyBytes = 512 * 1024;

    public IEnumerable<Route> Routes => [Route.Change("/api/undo/{keyspace}/{step}", AdminOperation.Connect, AnswerAsync)];

    /// <param name="Revision">Any revision of the change.</param>
    private sealed record Request(
        long Revision, bool Overwrites = false, string? Digest = null, bool OverridesGuard = false, bool AcceptsUnserved = false);

    private sealed record ValuesRequest(Target[] Keys, ViewerZone? Zone = null);

    private sealed record Target(byte[] Key, long? Version);

    private sealed record Value(ChangeWords Words, bool IsFromGit);

    private async Task AnswerAsync(RouteCall call)
    {
        if (call.Rest is not ("preview" or "values" or "run"))
        {
            throw RouteCall.NotFound();
        }

        var client = (LoggedClient)await clients.OpenAsync(call.Context, null, writes: call.Rest == "run" ? 1 : 0).ConfigureAwait(false);
        var body = await RequestBody.ReadJsonAsync(call.Context, MaxBodyBytes).ConfigureAwait(false);

        // From here on the session includes all committed writes, so a node that lags cannot hide the last batches.
        await client.Catalog.FindAsync(call.First, ReadOptions.Linearizable, call.Cancellation).ConfigureAwait(false);
        var keyspace = await summaries.GetAsync(call.Context, client, KeyspaceName.Parse(call.First)).ConfigureAwait(false);
        if (UndoRights.ProblemOf(keyspace, options) is { } problem)
        {
            throw new QuicksilverException(QuicksilverErrorCode.AccessDenied, problem, WriteOutcome.NotCommitted);
        }

        var query = new PageQuery(client, keyspace.Source, call.Rest, body, call.Context);
        if (call.Rest == "values")
        {
            var values = await DescribeValuesAsync(client.HistoryOf(keyspace.Source), query).ConfigureAwait(false);
            await call.WriteAsync(PageQuery.ToJson(new { Values = values })).ConfigureAwait(false);
            return;
        }

        await PreviewOrRunAsync(call, client, keyspace, query.Read<Request>()).ConfigureAwait(false);
    }

    private async Task PreviewOrRunAsync(RouteCall call, LoggedClient client, KeyspaceSummary keyspace, Request request)
    {
        if (request.Revision < 1 || request.Revision > client.Session?.Position.Revision.Value)
        {
            throw RouteCall.NotFound($"Revision {request.Revision} does not exist.");
        }

        var (history, stop) = (client.HistoryOf(keyspace.Source), call.Rest == "run" ? lifetime.ApplicationStopping : call.Cancellation);
        var change = await LoggedChange.ReadAsync(client.Catalog, history, new(request.Revision), ChangeUndo.MaxKeys, stop)
            .ConfigureAwait(false);
        var undo = await ChangeUndo.PlanAsync(client, keyspace, change, request.Overwrites, time.GetUtcNow(), stop).ConfigureAwait(false);
        var digest = undo.Digest($"{client.Session?.Position.History}");
        if (call.Rest == "preview")
        {
            var isInBatches = undo.Plan.Steps.Count > Limits.MaxConditions
                && !await history.Keyspace.SupportsBulkAsync(stop).ConfigureAwait(false);
            await call.WriteAsync(PageQuery.ToJson(Describe(keyspace, change, undo, digest, isInBatches))).ConfigureAwait(false);
            return;
        }

        var what = $"undo of revisions {change.Entries[^1].Revision} to {change.Entries[0].Revision}";
        if (digest != request.Digest)
        {
            log.Write(new(call.By, what, keyspace.Source, [], null), nameof(WriteOutcome.NotCommitted));
            throw UndoRun.Outdated();
        }

        if (undo.Unserved.Count > 0 && !request.AcceptsUnserved)
        {
            throw new BadRequestException(
                "Nothing was undone. Confirm that values which may not have passed all rings are sent out again.", StatusCodes.Status409Conflict);
        }

        await new UndoRun(call.Context.Response, client, history, what)
            .RunAsync(undo.Plan with { OverrideGuard = request.OverridesGuard }, stop).ConfigureAwait(false);
    }

    private static object Describe(KeyspaceSummary keyspace, LoggedChange change, ChangeUndo undo, string digest, bool isInBatches) => new
    {
        keyspace.Name, keyspace.IsStaged, By = change.Entries[0].Principal, Digest = digest, IsInBatches = isInBatches,
        undo.Warnings, undo.SeesPushes, IsHeld = KeyspaceSummaries.StateOf(keyspace)?.Phase == RolloutPhase.Held,
        HasAllKeys = UndoRights.EditablePrefixes(keyspace).Exists(prefix => prefix.IsEmpty),
        Change = Describe(change.Entries),
        Steps = undo.Plan.Steps.Select(step => new { Key = step.Key.Memory, Version = step.Version?.Value }),
        Contested = undo.Contested.Select(one => new { Key = one.Key.Memory, By = one.Value }),
        Unserved = undo.Unserved.Select(key => key.Memory),
        Lost = undo.Plan.Lost.Select(key => key.Memory),
        LostPrefixes = undo.Plan.LostPrefixes.Select(key => key.Memory),
    };

    private static object Describe(List<AuditEntry> entries) => new
    {
        First = entries[^1].Revision.Value, Last = entries[0].Revision.Value, From = entries[^1].CommittedAt,
        Writes = entries.Sum(entry => entry.ChangeCount),
    };

    private async Task<List<Value>> DescribeValuesAsync(KeyspaceHistory history, PageQuery query)
    {
        var (keys, viewer) = query.Read<ValuesRequest>();
        if (keys.Length > MaxValues || keys.Any(one => one is not { Key.Length: > 0, Version: null or > 0 }))
        {
            throw new BadRequestException($"Name at most {MaxValues} keys, each with its version of the preview.");
        }

        var (now, zone, values) = (time.GetUtcNow(), ViewerZone.Find(viewer), new List<Value>());
        async Task<Value> DescribeAsync(UndoStep step, Entry? after)
        {
            var before = await query.Keyspace.GetAsync(step.Key, PageQuery.SmallValues, query.Cancellation).ConfigureAwait(false);

            // The undo does not bring back a value whose time to live is over.
            var words = ChangeWords.Of(new(step.Key, before, after?.ExpiresAt <= now ? null : after), now, zone);
            return new(words, new[] { before, after }.Any(entry => entry is not null && ApplyMark.Read(entry.Metadata.Span) is not null));
        }

        var steps = keys.Select(
            one => new UndoStep(Key.From(one.Key), default, true, one.Version is { } version ? new Revision(version) : null));
        var earlier = new PastValues(history, null, query.Cancellation).ReadInOrderAsync([.. steps]);
        await foreach (var part in earlier.Chunk(ReadsAtOnce).ConfigureAwait(false))
        {
            values.AddRange(await Task.WhenAll(part.Select(one => DescribeAsync(one.Step, one.Entry))).ConfigureAwait(false));
        }

        return values;
    }
}
