using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>What a region serves of a staged keyspace. The greater the worse, so the maximum of its nodes speaks for a region.</summary>
internal enum Serving
{
    /// <summary>What the hub's copy of its ring has.</summary>
    Current,
    Unknown,

    /// <summary>It lacks a change or a push that its ring has.</summary>
    Old,

    /// <summary>It still has a change that was taken back.</summary>
    TakenBack,
}

/// <param name="Ring">From 1; 0 for the stable copy.</param>
internal sealed record ServedRegion(RegionPosition Position, int Ring, Serving Serves)
{
    /// <summary>Why it serves that, in a few words.</summary>
    public string State => !Position.IsFollowing || Serves == Serving.Current ? Position.State
        : Serves == Serving.Unknown ? "not confirmed yet" : "lagging";

    /// <summary>The name of <see cref="Serves"/> in JSON.</summary>
    public string Word => JsonNamingPolicy.CamelCase.ConvertName($"{Serves}");
}

/// <summary>
/// Finds out what each region serves of a staged keyspace, for <c>qs</c> and the dashboard. The hub writes the state before and after
/// each copy, so the states since the revision of a node say which copies it has missed. No value is read.
/// </summary>
internal static class ServedRegions
{
    private const int PageSize = 20;

    /// <summary>What a node that has missed more states serves is not known.</summary>
    private const int MaxStates = 500;

    private sealed record Version(long Revision, RolloutState State);

    /// <summary>Throws <see cref="QuicksilverException"/> if the state cannot be read.</summary>
    public static async Task<List<ServedRegion>> ReadAsync(
        IQuicksilverClient client, string name, IReadOnlyList<RegionPosition> regions, CancellationToken cancellation)
    {
        var oldest = regions.SelectMany(one => one.Floor > 0 ? one.Known.Append(one.Floor.Value) : one.Known).DefaultIfEmpty(long.MaxValue).Min();
        var states = await ReadStatesAsync(client, name, oldest, cancellation).ConfigureAwait(false);
        return
        [
            .. from region in regions
               let known = region.Known.Select(revision => Judge(states, region, revision))
               let others = region.Floor is { } floor && !IsCurrentFrom(states, region, floor) ? Serving.Unknown : Serving.Current
               select new ServedRegion(region, RingOf(states[^1].State, region), known.Append(others).Max()),
        ];
    }

    /// <summary>The oldest first, back to the one that a revision has if the change log and the caller's rights reach that far.</summary>
    private static async Task<List<Version>> ReadStatesAsync(IQuicksilverClient client, string name, long oldest, CancellationToken cancellation)
    {
        var (rows, key) = (client.Keyspace(RolloutNames.Keyspace.Value), Key.From(name + RolloutNames.StateSuffix));
        var row = await rows.GetAsync(key, ReadOptions.Session, cancellation).ConfigureAwait(false);
        List<Version> states = row is not null && RolloutState.Read(row.Value.Span) is { } present
            ? [new(row.Revision.Value, present)]
            : throw RolloutClient.NotStaged(name);
        for (Revision? before = row.Revision; before is not null && states[^1].Revision > oldest && states.Count < MaxStates;)
        {
            var page = await ((KeyspaceHistory)rows.History).ReadOwnPageAsync(key, before, PageSize, cancellation).ConfigureAwait(false);
            states.AddRange(
                from version in page.Versions
                select new Version(version.Revision.Value, RolloutState.Read((version.Entry?.Value ?? default).Span) ?? RolloutState.None));
            before = page.Next;
        }

        states.Reverse();
        return states;
    }

    /// <summary>A node that is known to have had a revision may have stopped at any later one.</summary>
    private static bool IsCurrentFrom(List<Version> states, RegionPosition region, long floor) =>
        floor > 0 && states.Select(one => one.Revision).Where(revision => revision > floor).Prepend(floor)
            .All(revision => Judge(states, region, revision) == Serving.Current);

    private static Serving Judge(List<Version> states, RegionPosition region, long revision)
    {
        var at = states.FindLastIndex(one => one.Revision <= revision);
        if (at == states.Count - 1)
        {
            return Serving.Current;
        }

        // The states say nothing of the writes from before the keyspace was staged.
        if (at < 0 || states[at].State.Phase == RolloutPhase.Off || IsCopying(states[at].State, RingOf(states[at].State, region)))
        {
            return Serving.Unknown;
        }

        var had = ChangeOf(states[at].State, region);
        var isOld = ChangeOf(states[^1].State, region) is { } present && present != had;
        foreach (var (before, after) in states.Skip(at).Select(one => one.State).Zip(states.Skip(at + 1).Select(one => one.State)))
        {
            // The hub also ends a rollout in this phase if pushes have made all its keys stable.
            var isTakenBack = after.Phase is RolloutPhase.Aborting or RolloutPhase.Discarding && (after.Finished < after.Source || after.WasDropped);
            if (isTakenBack && had is not null && after.Steps is [var first, ..] && first.Began == had)
            {
                return Serving.TakenBack;
            }

            var isPushed = before.Push is not null && after is { Push: null, Refusal: null };
            var isFinished = before.Phase == RolloutPhase.Finishing && after.Phase != RolloutPhase.Finishing;
            isOld |= isPushed || (isFinished && before.Steps[0].Began != had);
        }

        return isOld ? Serving.Old : Serving.Current;
    }

    /// <summary>True if the hub writes to the copy in this state, so that a node may or may not have that write.</summary>
    private static bool IsCopying(RolloutState state, int ring) => state.Push is not null || state.Phase switch
    {
        RolloutPhase.Copying => ring == state.Ring,
        RolloutPhase.Finishing => ring == 0,
        RolloutPhase.Aborting or RolloutPhase.Discarding => ring > 0 && ring <= state.Ring,
        _ => false,
    };

    /// <summary>Identifies the change that the ring of a region has beyond the stable copy; null for none.</summary>
    private static long? ChangeOf(RolloutState state, RegionPosition region) =>
        state.Phase is RolloutPhase.Copying or RolloutPhase.Baking or RolloutPhase.Finishing
        && RingOf(state, region) is > 0 and var ring && ring <= state.Ring && state.Steps[ring - 1].Revision > 0
            ? state.Steps[0].Began
            : null;

    private static int RingOf(RolloutState state, RegionPosition region) =>
        state.Plan?.RingOf(region.IsHub ? RolloutPlan.Hub : region.Region.Value) is { } ring && ring <= state.ServedRings ? ring : 0;
}
