using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>How a rollout has ended, as <c>qs</c> and the dashboard show it.</summary>
/// <param name="Name">The name in JSON; null while there is no result.</param>
internal sealed record RolloutResult(string? Name, IReadOnlyList<RolloutDoubt> Doubts)
{
    public static RolloutResult TakenBack { get; } = new("takenBack", []);

    /// <summary>Of the rollout that runs, or else of the latest one.</summary>
    public static RolloutResult OfLatest(RolloutState state)
    {
        if (state.Reason is not null || (state.Ring == 0 && (state.WasDropped || state.Source > state.Finished)))
        {
            return TakenBack;
        }

        if (state.Ring > 0)
        {
            return new(null, state.Doubts ?? WithoutRequests(state));
        }

        return state.Finished > 0 ? OfFinished(state) : new(null, []);
    }

    /// <summary>Of the last rollout that has passed all rings, although the next one may run already.</summary>
    public static RolloutResult OfFinished(RolloutState state)
    {
        var doubts = state.FinishedDoubts ?? (state.Ring == 0 ? WithoutRequests(state) : []);
        return new(doubts.Count > 0 ? "passedWithDoubts" : "passed", doubts);
    }

    /// <summary>For a stored state without <see cref="RolloutState.FinishedDoubts"/>.</summary>
    private static List<RolloutDoubt> WithoutRequests(RolloutState state) =>
        [.. (state.RingsWithoutRequests ?? []).Select(RolloutDoubt.WithoutRequests)];
}
