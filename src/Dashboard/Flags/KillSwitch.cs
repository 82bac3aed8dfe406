using Microsoft.AspNetCore.Http;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>
/// Switches a flag off in all rings with its user's rights, as <c>qs flag off --now</c>. Invariant: after an error, readers have
/// the flag as before, unless the outcome of the error is unknown. The page says so.
/// </summary>
internal sealed class KillSwitch(ClusterClients clients, KeyspaceSummaries summaries, RolloutChanges orders, AuditLog log) : IRoutes
{
    private sealed record Request(string Name, bool OverridesGuard = false);

    public IEnumerable<Route> Routes =>
    [
        Route.Change(
            "/api/now/{keyspace}/{change}", AdminOperation.Connect,
            call => PageQuery.RunAsync(call.Context, clients, call.Target, query => RunAsync(query, call.By), writes: 1)),
    ];

    private async Task<object?> RunAsync(PageQuery query, string by)
    {
        if (query.Route != "off")
        {
            return null;
        }

        var request = query.Read<Request>();
        var keyspace = await summaries.GetAsync(query.Context, query.Client, query.Keyspace.Name).ConfigureAwait(false);
        var name = keyspace.Name;
        if (!keyspace.IsStaged)
        {
            throw Conflict($"Keyspace '{name}' is not staged. Switch the flag off, and save it.");
        }

        // The hub would take the write, and refuse only the push.
        if (!keyspace.MaySteer)
        {
            var rows = $"{RolloutNames.Keyspace}/{name}/";
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied, $"This needs the rights --read {rows} --write {rows}. Nothing was changed.",
                WriteOutcome.NotCommitted);
        }

        // From here on, a browser that leaves must not stop it halfway.
        var change = new FlagChange(
            query.Client, query.Client.Keyspace(RolloutNames.Next(name)), name, request.Name, new FlagEdit.Switch(false),
            CancellationToken.None)
        {
            OverridesGuard = request.OverridesGuard,
        };
        var written = await WriteAsync(change).ConfigureAwait(false);
        var (refusal, isUnknown) = await PushAsync(query.Client, keyspace, written, by).ConfigureAwait(false);
        var (hadEdits, problem) = await change.WriteBackAsync(written, mayBePushing: isUnknown).ConfigureAwait(false);
        var note = problem is not null ? $"Its other unreleased edits are only in its history now. {problem}"
            : hadEdits ? "Its other unreleased edits stay saved, and pass the rings as usual." : null;
        if (refusal is not null)
        {
            var why = $"{refusal} {note}".TrimEnd();
            throw isUnknown
                ? new QuicksilverException(QuicksilverErrorCode.OutcomeUnknown, why, WriteOutcome.Unknown)
                : Conflict($"The flag is saved as off, but that was not pushed to the rings. {why}");
        }

        var stillOn = await DescribeStillOnAsync(query.Client.Keyspace(name), written.Edited.Flag.Name).ConfigureAwait(false);
        return new { Note = stillOn is null ? note : $"{stillOn} {note}".TrimEnd() };
    }

    /// <summary>Null if no flag that applications can get in place of this one is on.</summary>
    private static async Task<string?> DescribeStillOnAsync(IKeyspace served, string key)
    {
        try
        {
            return await FlagSearch.FindStillOnAsync(served, key, CancellationToken.None).ConfigureAwait(false) is [_, ..] others
                ? $"These flags are still on, and applications can read them as '{key}': {string.Join(", ", others)}. Switch them off too."
                : null;
        }
        catch (QuicksilverException e)
        {
            return $"The search for flags that override it has failed: {e.Message}";
        }
    }

    private static async Task<WrittenFlag> WriteAsync(FlagChange change)
    {
        try
        {
            var written = await change.WriteAsync(mustExist: false).ConfigureAwait(false);
            return written is { Result.Status: not CommitStatus.ConditionFailed }
                ? written
                : throw Conflict("Another writer keeps changing the flag. Nothing was changed.");
        }
        catch (InvalidDataException e)
        {
            throw Conflict(e.Message);
        }
        catch (QuicksilverException e) when (e.Outcome == WriteOutcome.Unknown)
        {
            throw Conflict("The hub has not answered. The flag may be saved as off, but that was not pushed to the rings. Try again.");
        }
    }

    /// <returns>Why it was not pushed, or null; and whether the hub may still push it.</returns>
    private async Task<(string? Refusal, bool IsUnknown)> PushAsync(
        IQuicksilverClient client, KeyspaceSummary keyspace, WrittenFlag written, string by)
    {
        var (key, isOrdered) = (written.Edited.Flag.Name, false);
        try
        {
            var seen = await new RolloutClient(client).ReadForPushAsync(keyspace.Name, [key], CancellationToken.None).ConfigureAwait(false);
            if (!seen[0].IsAsWritten(written.Result.Revision, exists: true))
            {
                return ("Another writer has changed it since.", false);
            }

            isOrdered = true;
            var change = new UserChange(by, "rollout push", keyspace.Name, [key], null);
            var refusal = await orders.SendAsync(new(client), new(OrderKind.Push) { Keys = seen }, change, CancellationToken.None)
                .ConfigureAwait(false);
            log.Write(change, refusal is null ? nameof(WriteOutcome.Committed) : nameof(WriteOutcome.NotCommitted));
            return (refusal, false);
        }
        catch (QuicksilverException e)
        {
            return (e.Message, isOrdered && e.Outcome != WriteOutcome.NotCommitted);
        }
    }

    private static BadRequestException Conflict(string why) => new(why, StatusCodes.Status409Conflict);
}
