using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Shows rollouts: <c>GET /api/rollouts</c>, <c>/KEYSPACE</c>, and below that <c>/difference</c>, <c>/pending</c> and <c>/staging</c>.</summary>
internal sealed class RolloutRoutes(ClusterClients clients, KeyspaceSummaries summaries, OverviewFeed feed, TimeProvider time) : IRoutes
{
    public IEnumerable<Route> Routes =>
        [Route.Json("/api/rollouts/*", AdminOperation.Connect, call => AnswerAsync(call.Context, call.Target.Keyspace, call.Rest))];

    private const int MaxDifferences = 100, MaxRejected = 20, MaxReplaced = 5;
    private const int MaxShownBytes = 32 * 1024;

    /// <param name="Value">Null if it is too long to show.</param>
    private sealed record Side(int Length, byte[]? Value);

    /// <param name="HasStarted">Whether the first ring has it. Otherwise it waits for another rollout.</param>
    private sealed record Difference(ReadOnlyMemory<byte> Key, Side? Before, Side? After, ChangeWords Words, bool HasStarted)
    {
        public string? By { get; init; }

        public DateTimeOffset? At { get; init; }

        /// <summary>Whether it was written after the latest rollout started, and so is not part of a change that was taken back.</summary>
        public bool IsLater { get; init; }

        /// <inheritdoc cref="PendingKeys.Authors.EarlierBy"/>
        public string? EarlierBy { get; init; }
    }

    /// <param name="Region">Null for a person who may not see the cluster, as is the state.</param>
    private sealed record Served(string? Region, int Ring, string Serves, string? State);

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
            null => await DescribeAsync(context, client, staged ?? throw RolloutClient.NotStaged(name)).ConfigureAwait(false),
            "difference" => await CompareAsync(context, client, staged ?? throw RolloutClient.NotStaged(name)).ConfigureAwait(false),
            "pending" => await PendingOf(context, client, staged ?? throw RolloutClient.NotStaged(name)).ListAsync().ConfigureAwait(false),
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
            var described = await Task.WhenAll(page.Keyspaces.Select(one => DescribeAsync(context, client, one))).ConfigureAwait(false);
            all.AddRange(described.OfType<object>());
            after = page.Next;
        }
        while (after is not null);

        return new { Rollouts = all };
    }

    /// <summary>With what the regions serve, and with the last write. Both are read with the dashboard's own rights.</summary>
    private async Task<object?> DescribeAsync(HttpContext context, IQuicksilverClient client, KeyspaceSummary keyspace)
    {
        var (own, cancellation) = (clients.OpenOwn(), context.RequestAborted);
        own.Session = client.Session;
        var seesCluster = ClusterClients.SeesCluster(context);
        List<Served>? regions = null;
        try
        {
            if (RegionPosition.Of(await feed.FindAsync(cancellation).ConfigureAwait(false)) is { } positions)
            {
                regions = (await ServedRegions.ReadAsync(own, keyspace.Name, positions, cancellation).ConfigureAwait(false)).ConvertAll(
                    one => new Served(seesCluster ? one.Position.Region.Value : null, one.Ring, one.Word, seesCluster ? one.State : null));
            }

            var filter = new AuditFilter { Keyspace = RolloutNames.Next(keyspace.Name), Limit = 1 };
            var last = await own.Catalog.ReadAuditPageAsync(filter, cancellation).ConfigureAwait(false);
            return Describe(keyspace, regions, last.Entries is [var write, ..] ? write.Revision.Value : 0);
        }
        catch (QuicksilverException)
        {
            // The state is still of use, and the page says what is not known.
            return Describe(keyspace, regions, null);
        }
    }

    public static long WallTime(KeyspaceSummary keyspace, long time) =>
        TimeCorrections.Parse(keyspace.Corrections).ToWall(new(time)).Value;

    /// <summary>Null as for <see cref="KeyspaceSummaries.StateOf"/>.</summary>
    public static object? Describe(KeyspaceSummary keyspace) => Describe(keyspace, null, null);

    /// <param name="written">The revision of the last write to the writers' keyspace; null if it is not known.</param>
    private static object? Describe(KeyspaceSummary keyspace, List<Served>? regions, long? written) =>
        KeyspaceSummaries.StateOf(keyspace) is not { } state ? null : new
    {
        keyspace.Name,
        Regions = regions,
        Written = written,
        StagedAt = WallTime(keyspace, state.StagedAt),
        state.ServedRings,
        IsHeld = state.Reason is not null,
        Phase = JsonNamingPolicy.CamelCase.ConvertName($"{state.Phase}"),
        Text = RolloutWords.Describe(state),
        state.Reason,
        Cause = state.Reason is null ? null : state.Cause,
        IsWaiting = state.Waiting is not null,
        state.IsInDoubt,
        Doubts = RolloutResult.OfLatest(state).Doubts.Select(one => new { Text = RolloutWords.Describe(one), one.IsHarm, one.Ring }),
        NeedsDecision = state.AwaitsDecision,
        IsStrict = state.Plan!.IsStrict == true,
        HasCollapsed = state.Rejected is { HasCollapsed: true },
        Operations = (state.Operations ?? []).Select(one => new
        {
            one.Ring, one.Application, one.Operation, one.Before, one.WithChange, one.Elsewhere, one.Points, one.IsException,
            Verdict = RolloutWords.Describe(one),
            IsCause = one.Verdict == OperationVerdict.Broken || (one.Doubt == DoubtKind.Collapsed && state.Rejected?.HasCollapsed == true),
            IsWorse = one.Verdict > OperationVerdict.Usual || one.Doubt is not null,
        }),
        BakeSeconds = state.Plan.Bake.TotalSeconds,
        NeedsApproval = state.AwaitsApproval,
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
        state.Change,
        Step = state.Ring > 0 ? RolloutChanges.NameOf(state.Steps[^1]) : null,
        Orders = keyspace.MaySteer ? RolloutChanges.OrdersFor(state) : [],

        // Changes when the hub has copied to or from the keyspaces that the page compares.
        Version = $"{state.Source}/{state.Finished}/{state.Order}/{state.IsSettled}/{state.Ring > 0}",
    };

    private static PendingKeys PendingOf(HttpContext context, IQuicksilverClient client, KeyspaceSummary staged) =>
        new(client, staged, KeyspaceSummaries.StateOf(staged) ?? throw RolloutClient.NotStaged(staged.Name), context.RequestAborted);

    /// <summary>The first readable keys in which the keyspace of the writers differs from the stable copy. Rejected keys come first.</summary>
    private async Task<object> CompareAsync(HttpContext context, IQuicksilverClient client, KeyspaceSummary staged)
    {
        var (now, zone) = (time.GetUtcNow(), ViewerZone.Find(new($"{context.Request.Query["zone"]}", 0)));
        var first = client.Keyspace(RolloutNames.Ring(staged.Name, 1));
        var pending = PendingOf(context, client, staged);
        var rejected = await pending.ReadRejectedAsync(MaxRejected).ConfigureAwait(false);
        var found = await rejected.ToAsyncEnumerable().Concat(pending.CompareAsync()).DistinctBy(one => one.Key)
            .Select(async (KeyDifference one, CancellationToken stop) => new Difference(
                one.Key.Memory, SideOf(one.Before), SideOf(one.After), ChangeWords.Of(one, now, zone),
                RolloutClient.HashOf(one.After)
                    == RolloutClient.HashOf(await first.GetAsync(one.Key, PageQuery.SmallValues, stop).ConfigureAwait(false))))
            .Take(MaxDifferences + 1).ToListAsync(context.RequestAborted).ConfigureAwait(false);
        var authors = await pending.FindAuthorsAsync([.. found.Select(one => Key.From(one.Key.Span))]).ConfigureAwait(false);
        var source = KeyspaceSummaries.StateOf(staged)!.Source;
        var named = found.Take(MaxDifferences).Select(one => authors.Last.Find(Key.From(one.Key.Span)) is { } write
            ? one with
            {
                By = write.Principal, At = write.CommittedAt, IsLater = write.Revision.Value > source,
                EarlierBy = authors.EarlierBy(Key.From(one.Key.Span)),
            }
            : one).ToList();
        var intact = named.Where(one => !one.IsLater).Select(one => Key.From(one.Key.Span)).ToHashSet();
        var replaced = await pending.ReadReplacedAsync(intact, MaxReplaced).ConfigureAwait(false);
        return new
        {
            Differences = named, HasMore = found.Count > MaxDifferences, AbortedBy = await pending.FindAborterAsync().ConfigureAwait(false),
            Replaced = replaced.Select(one => new Difference(
                one.Key.Memory, SideOf(one.Change?.Before), SideOf(one.Change?.After),
                one.Change is { } change ? ChangeWords.Of(change, now, zone) : new("changed", false, null, [], 0), HasStarted: false)
            {
                By = one.Write.Principal, At = one.Write.CommittedAt,
            }),
        };
    }

    private static Side? SideOf(Entry? entry) =>
        entry is null ? null : new(entry.Length, entry.IsLeftOut || entry.Length > MaxShownBytes ? null : entry.Value.ToArray());
}
