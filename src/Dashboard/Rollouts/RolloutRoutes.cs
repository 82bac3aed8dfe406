using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Shows rollouts: <c>GET /api/rollouts</c>, <c>/KEYSPACE</c>, <c>/KEYSPACE/difference</c> and <c>/KEYSPACE/staging</c>.</summary>
internal sealed class RolloutRoutes(ClusterClients clients, KeyspaceSummaries summaries, TimeProvider time) : IRoutes
{
    public IEnumerable<Route> Routes =>
        [Route.Json("/api/rollouts/*", AdminOperation.Connect, call => AnswerAsync(call.Context, call.Target.Keyspace, call.Rest))];

    private const int MaxDifferences = 100;
    private const int MaxShownBytes = 32 * 1024;

    /// <param name="Value">Null if it is too long to show.</param>
    private sealed record Side(int Length, byte[]? Value);

    /// <param name="HasStarted">Whether the first ring has it. Otherwise it waits for another rollout.</param>
    private sealed record Difference(ReadOnlyMemory<byte> Key, Side? Before, Side? After, ChangeWords Words, bool HasStarted);

    /// <summary>Null for an unknown route.</summary>
    public async Task<object?> AnswerAsync(HttpContext context, string? keyspace, string? route)
    {
        var client = await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false);
        if (keyspace is null)
        {
            return await ListAsync(context, client).ConfigureAwait(false);
        }

        var name = KeyspaceName.Parse(keyspace).Value;
        var found = await summaries.ListAsync(context, client, new(SummaryKind.One, name, null)).ConfigureAwait(false);
        var staged = Array.Find(found.Keyspaces, one => one.State.Length > 0);
        return route switch
        {
            null => Describe(staged ?? throw RolloutClient.NotStaged(name)),
            "difference" => await CompareAsync(context, client, staged ?? throw RolloutClient.NotStaged(name)).ConfigureAwait(false),
            "staging" => new { Staged = staged?.Name },
            _ => null,
        };
    }

    private async Task<object> ListAsync(HttpContext context, IQuicksilverClient client)
    {
        var (all, after) = (new List<object>(), (string?)null);
        do
        {
            var page = await summaries.ListAsync(context, client, new(SummaryKind.Staged, "", after)).ConfigureAwait(false);
            all.AddRange(page.Keyspaces.Select(Describe).OfType<object>());
            after = page.Next;
        }
        while (after is not null);

        return new { Rollouts = all };
    }

    private static long WallTime(KeyspaceSummary keyspace, long time) =>
        TimeCorrections.Parse(keyspace.Corrections).ToWall(new(time)).Value;

    /// <summary>Null as for <see cref="KeyspaceSummaries.StateOf"/>.</summary>
    public static object? Describe(KeyspaceSummary keyspace) => KeyspaceSummaries.StateOf(keyspace) is not { } state ? null : new
    {
        keyspace.Name,
        StagedAt = WallTime(keyspace, state.StagedAt),
        state.ServedRings,
        IsHeld = state.Reason is not null,
        Phase = JsonNamingPolicy.CamelCase.ConvertName($"{state.Phase}"),
        Text = RolloutWords.Describe(state),
        IsWaiting = state.Waiting is not null,
        state.IsInDoubt,
        Doubts = RolloutResult.OfLatest(state).Doubts.Select(one => new { Text = RolloutWords.Describe(one), one.IsHarm }),
        NeedsDecision = state.AwaitsDecision,
        IsStrict = state.Plan!.IsStrict == true,
        HasCollapsed = state.Rejected is { HasCollapsed: true },
        Operations = (state.Operations ?? []).Select(one => new
        {
            one.Ring, one.Application, one.Operation, one.Before, one.WithChange, one.Elsewhere, one.Points,
            Verdict = RolloutWords.Describe(one),
            IsWorse = one.Verdict > OperationVerdict.Usual || one.Doubt is not null,
        }),
        BakeSeconds = state.Plan.Bake.TotalSeconds,
        NeedsApproval = state.Waiting == RolloutPlan.Approval,
        ApprovedRing = state.Plan.ApprovedRing ?? 0,
        IsFrozen = state.Plan.IsFrozen == true,
        state.Plan.ToleratePercent,
        state.Plan.IsTimed,
        Rings = state.Plan.Rings.Select((regions, i) => new
        {
            Regions = regions,
            BakeSeconds = state.Plan.BakeOf(i + 1).TotalSeconds,
            Keyspace = RolloutNames.Ring(keyspace.Name, i + 1),
            State = RolloutWords.Describe(state, i + 1),
            Since = i < state.Ring ? WallTime(keyspace, state.Steps[i].Began) : (long?)null,
        }),
        state.Ring,
        Step = state.Ring > 0 ? RolloutChanges.NameOf(state.Steps[^1]) : null,
        Orders = keyspace.MaySteer ? RolloutChanges.OrdersFor(state) : [],

        // Changes when the hub has copied to or from the keyspaces that the page compares.
        Version = $"{state.Source}/{state.Finished}/{state.Order}/{state.IsSettled}/{state.Ring > 0}",
    };

    /// <summary>The first readable keys in which the keyspace of the writers differs from the stable copy.</summary>
    private async Task<object> CompareAsync(HttpContext context, IQuicksilverClient client, KeyspaceSummary staged)
    {
        var (now, zone) = (time.GetUtcNow(), ViewerZone.Find(new($"{context.Request.Query["zone"]}", 0)));
        var first = client.Keyspace(RolloutNames.Ring(staged.Name, 1));
        var found = await staged.Readable.ToAsyncEnumerable()
            .SelectMany(prefix => new RolloutClient(client) { Prefix = prefix.Memory }
                .CompareAsync(RolloutNames.Stable(staged.Name), RolloutNames.Next(staged.Name), context.RequestAborted))
            .Select(async (KeyDifference one, CancellationToken stop) => new Difference(
                one.Key.Memory, SideOf(one.Before), SideOf(one.After), ChangeWords.Of(one, now, zone),
                RolloutClient.HashOf(one.After)
                    == RolloutClient.HashOf(await first.GetAsync(one.Key, PageQuery.SmallValues, stop).ConfigureAwait(false))))
            .Take(MaxDifferences + 1).ToListAsync(context.RequestAborted).ConfigureAwait(false);
        return new { Differences = found.Take(MaxDifferences), HasMore = found.Count > MaxDifferences };
    }

    private static Side? SideOf(Entry? entry) =>
        entry is null ? null : new(entry.Length, entry.IsLeftOut || entry.Length > MaxShownBytes ? null : entry.Value.ToArray());
}
