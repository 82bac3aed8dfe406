using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>
/// Tells the faults of the hub or of a region from the problems that they only report. The levels of an <see cref="Overview"/>
/// include both, because programs watch them.
/// </summary>
internal static class ProblemPlaces
{
    public static bool IsOfRollout(Problem problem) =>
        problem.Kind is ProblemKind.RolloutHeld or ProblemKind.RolloutUndecided or ProblemKind.RolloutUnapproved;

    public static bool IsOfCaller(Problem problem) => problem.Kind is ProblemKind.CertificateOfCallerExpires or ProblemKind.RightsExpire;

    public static bool IsOfNodes(Problem problem) => !IsOfRollout(problem) && !IsOfCaller(problem);

    public static HealthLevel LevelOf(HubOverview hub) => LevelOf(hub.Level, hub.Problems);

    /// <summary>A region lists only a few of its problems, so its silent nodes may be missing from them.</summary>
    public static HealthLevel LevelOf(RegionOverview region) =>
        region.SilentNodes > 0 ? region.Level : LevelOf(region.Level, region.Problems);

    private static HealthLevel LevelOf(HealthLevel reported, Problem[] problems) =>
        reported == HealthLevel.Attention && problems.Length > 0 && !problems.Any(IsOfNodes) ? HealthLevel.Ok : reported;
}
