using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard.Tests;

/// <summary>The state of a rollout and its copies, at one revision of the hub.</summary>
/// <param name="Rings">The stable copy, and then each ring.</param>
/// <param name="NextSequence">The length of the writers' log.</param>
internal sealed record Copies(RolloutState State, Values Next, Values[] Rings, long NextSequence)
{
    public Values Stable => Rings[0];

    /// <summary>The keys of the running change.</summary>
    public IEnumerable<string> Changed => Rings[1].DifferenceTo(Stable);

    /// <summary>False if the hub is about to start, restart or end a rollout without an order.</summary>
    public bool IsAtRest => State.IsSettled && State.Phase switch
    {
        RolloutPhase.Idle => State.NextSequence == NextSequence,
        RolloutPhase.Baking => !Rewritten.All(one => one.IsUndone) && !Rewritten.Any(one => Rewrites.IsCorrection(State, one)),
        _ => true,
    };

    private IEnumerable<Rewrite> Rewritten =>
        Changed.Select(key => Rewrite.Of(key, HashOf(Stable[key]), HashOf(Next[key]), Next[key] == Rings[1][key]));

    public override string ToString() => $"{State.Phase} in ring {State.Ring}; next: {Next}; stable and rings: {string.Join(" | ", Rings)}";

    private static ulong HashOf(string? value) => value is null ? ContentHash.Absent : ContentHash.Of(Key.From(value).Span, []);
}
