using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Shows rollouts: <c>GET /api/rollouts</c>, <c>/KEYSPACE</c>, <c>/KEYSPACE/difference</c> and <c>/KEYSPACE/staging</c>.</summary>
internal sealed class RolloutRoutes(ClusterClients clients) : IRoutes
{
    public IEnumerable<Route> Routes =>
        [Route.Json("/api/rollouts/*", AdminOperation.Connect, call => AnswerAsync(call.Context, call.Target.Keyspace, call.Rest))];

    private const int MaxDifferences = 100;
    private const int MaxShownBytes = 32 * 1024;

    /// <param name="Value">Null if it is too long to show.</param>
    private sealed record Side(int Length, byte[]? Value);

    private sealed record Difference(ReadOnlyMemory<byte> Key, Side? Before, Side? After);

    /// <summary>Null for an unknown route.</summary>
    public async Task<object?> AnswerAsync(HttpContext context, string? keyspace, string? route)
    {
        var rollouts = new RolloutClient(await clients.OpenAsync(context, null, writes: 0).ConfigureAwait(false));
        var cancellation = context.RequestAborted;
        if (keyspace is null)
        {
            var all = await rollouts.ListAsync(cancellation).ToListAsync(cancellation).ConfigureAwait(false);
            return new { Rollouts = all.Select(staged => Describe(staged.Name, staged.State)) };
        }

        var name = KeyspaceName.Parse(keyspace).Value;
        return route switch
        {
            null => Describe(name, await rollouts.ReadAsync(name, ReadOptions.Eventual, cancellation).ConfigureAwait(false)),
            "difference" => await CompareAsync(rollouts, name, cancellation).ConfigureAwait(false),
            "staging" => new { Staged = (await rollouts.FindAsync(name, ReadOptions.Eventual, cancellation).ConfigureAwait(false))?.Name },
            _ => null,
        };
    }

    private static object Describe(string name, RolloutState state) => new
    {
        Name = name,
        Phase = JsonNamingPolicy.CamelCase.ConvertName($"{state.Phase}"),
        Text = RolloutWords.Describe(state),
        IsWaiting = state.Waiting is not null,
        BakeSeconds = state.Plan!.Bake.TotalSeconds,
        state.Plan.ToleratePercent,
        state.Plan.IsTimed,
        Rings = state.Plan.Rings.Select((regions, i) => new
        {
            Regions = regions,
            Keyspace = RolloutNames.Ring(name, i + 1),
            State = RolloutWords.Describe(state, i + 1),
            Since = i < state.Ring ? state.Steps[i].Began : (long?)null,
        }),
        state.Ring,
        Step = state.Ring > 0 ? RolloutChanges.NameOf(state.Steps[^1]) : null,
        Orders = RolloutChanges.OrdersFor(state),

        // Changes when the hub has copied to or from the keyspaces that the page compares.
        Version = $"{state.Source}/{state.Finished}/{state.Order}/{state.IsSettled}",
    };

    /// <summary>The first keys in which the keyspace of the writers differs from the stable copy.</summary>
    private static async Task<object> CompareAsync(RolloutClient rollouts, string name, CancellationToken cancellation)
    {
        await rollouts.ReadAsync(name, ReadOptions.Eventual, cancellation).ConfigureAwait(false);
        var found = await rollouts.CompareAsync(RolloutNames.Stable(name), RolloutNames.Next(name), cancellation)
            .Select(one => new Difference(one.Key.Memory, SideOf(one.Before), SideOf(one.After)))
            .Take(MaxDifferences + 1).ToListAsync(cancellation).ConfigureAwait(false);
        return new { Differences = found.Take(MaxDifferences), HasMore = found.Count > MaxDifferences };
    }

    private static Side? SideOf(Entry? entry) =>
        entry is null ? null : new(entry.Length, entry.IsLeftOut || entry.Length > MaxShownBytes ? null : entry.Value.ToArray());
}
