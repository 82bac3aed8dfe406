using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>Keeps the list of doubts in the state of a rollout.</summary>
internal static class RolloutDoubts
{
    /// <summary>Each ring can add this many. Every node gets each write of the state.</summary>
    private const int MaxAdded = 10;

    /// <summary>The doubts that rings have passed with, and the worst of the new ones. Null if there are none.</summary>
    public static List<RolloutDoubt>? Gather(RolloutState state, IEnumerable<RolloutDoubt> open)
    {
        var passed = state.Doubts?.Where(one => one.HasPassed) ?? [];
        var all = passed.Concat(open.OrderByDescending(one => one.Kind).Take(MaxAdded))
            .OrderByDescending(one => one.Kind).ThenBy(one => one.Ring).ToList();
        return all.Count > 0 ? all : null;
    }

    /// <summary>True if two lists differ at most in the counts that their texts have.</summary>
    public static bool AreAlike(IEnumerable<RolloutDoubt>? one, IEnumerable<RolloutDoubt>? other) =>
        WithoutTexts(one).SequenceEqual(WithoutTexts(other));

    private static IEnumerable<RolloutDoubt> WithoutTexts(IEnumerable<RolloutDoubt>? doubts) =>
        doubts?.Select(one => one with { Text = "" }) ?? [];
}
