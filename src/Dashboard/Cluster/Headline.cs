using System.Globalization;
using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>One sentence for the whole: that all is well, or the worst.</summary>
internal static class Headline
{
    /// <param name="tried">The gateways that are asked.</param>
    public static (HealthLevel Level, string Text) Of(Seen<Overview> seen, TimeSpan age, IReadOnlyList<string> tried) => seen switch
    {
        { Value: null, Problem: null } => (HealthLevel.Silent, $"Connecting to {string.Join(", ", tried)}."),
        { Value: null } => (HealthLevel.Failed, "The cluster does not answer."),
        { Problem: not null } => (HealthLevel.Failed, $"The cluster does not answer. What you see is {Text(age)} old."),
        { Value: { } overview } => Of(overview),
    };

    private static (HealthLevel Level, string Text) Of(Overview overview)
    {
        var regions = overview.Regions;
        var bad = regions.Count(region => ProblemPlaces.LevelOf(region) > HealthLevel.Ok);
        var behind = regions.Count(region => region.Lag is not null && !OverviewSummary.IsInSync(region.Lag, region.LagRevisions));
        var level = regions.Select(region => region.Level).Append(overview.Hub?.Level ?? HealthLevel.Failed).Concat(overview.Problems.Select(problem => problem.Severity)).Max();
        return (level, overview.Hub switch
        {
            null => "The hub does not answer: writes fail. Reads do not need the hub.",
            { Level: HealthLevel.Silent } => "Nothing has been heard of the hub for a while. Reads do not need the hub.",
            { Level: HealthLevel.Failed } => "The hub takes no writes. Reads do not need the hub.",
            { Leader: not null } when overview.Problems is [{ Kind: ProblemKind.MemberUnreachable } lost] =>
                $"{ProblemWords.Of(lost)!.Title}. The hub still takes writes.",
            _ when overview.Problems is [var only] && ProblemWords.Of(only) is { } words => $"{words.Title}.",
            _ when bad > 0 => bad == regions.Length && bad == 1 ? "The region needs attention." : $"{bad} of {regions.Length} regions need{(bad == 1 ? "s" : "")} attention.",
            _ when level > HealthLevel.Ok => Summarize(overview.Problems),
            _ when behind > 0 => behind == 1 ? "1 region is a few seconds behind." : $"{behind} regions are a few seconds behind.",
            _ => regions.Length switch
            {
                0 => "The hub works. There are no regions.",
                1 => "The hub works, and its region is in sync.",
                2 => "Both regions are in sync.",
                _ => $"All {regions.Length} regions are in sync.",
            },
        });
    }

    /// <param name="problems">The worst problem is the first.</param>
    private static string Summarize(Problem[] problems)
    {
        if (problems.Length > 1 && problems.All(ProblemPlaces.IsOfRollout))
        {
            return $"{problems.Length} rollouts {(problems.All(problem => problem.Kind == ProblemKind.RolloutHeld) ? "are held" : "wait for a person")}.";
        }

        return problems is [var worst, ..] && ProblemWords.Of(worst) is { } words ? $"{words.Title}." : "The cluster needs attention.";
    }

    private static string Text(TimeSpan age) => age.TotalSeconds < 100
        ? $"{age.TotalSeconds.ToString("0", CultureInfo.InvariantCulture)} s"
        : age.TotalMinutes < 100 ? $"{age.TotalMinutes.ToString("0", CultureInfo.InvariantCulture)} min" : $"{age.TotalHours.ToString("0", CultureInfo.InvariantCulture)} h";
}
