using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Finds the problems that one application has in one region before a change, for its baseline.</summary>
internal static class OldProblems
{
    /// <summary>Nodes remember an instance that has ended for about this long.</summary>
    private const long RememberedMilliseconds = 3_900_000;

    /// <summary>By cause: the instances that have it, or the runs of a job that have ended with it.</summary>
    public static Dictionary<int, int> Of(IEnumerable<ApplicationReaders> readers, RegionEvidence region, RolloutState state, bool isJob)
    {
        // An intervention may have removed the cause of the crashes before it.
        bool Counts(TimeSpan age) => region.Before(age) is var at && at > state.IntervenedAt
            && !(isJob && at >= state.TakenBack?.Start && at < state.TakenBack.End + RegionEvidence.SilenceMilliseconds);

        var running = Math.Max(1, readers.Sum(one => one.Running));
        var troubles =
            from one in readers
            from trouble in one.Troubles
            let ends = Array.FindAll(trouble.Ages, Counts)
            where !trouble.HasEnded || (ends.Length > 0 && (isJob || IsLoop(trouble)))
            let isRun = isJob && trouble.HasEnded
            let isConstant = isJob && !(isRun && one.CleanEndAge < ends[0])
            from cause in trouble.Causes
            group (Count: isRun ? ends.Length : trouble.Instances, trouble.HasEnded, IsConstant: isConstant) by cause;
        return troubles.ToDictionary(
            all => all.Key,
            all => all.Any(one => one.IsConstant) || all.Sum(one => one.HasEnded ? 0 : one.Count) >= running
                ? ApplicationBaseline.All
                : all.Sum(one => one.Count));
    }

    /// <summary><see cref="RolloutState.TakenBack"/> after the running change was taken back too.</summary>
    public static LogPeriod? AddTakenBack(RolloutState state, long now) => state.Steps is not [var first, ..] ? state.TakenBack
        : new(first.Began - state.TakenBack?.End < RememberedMilliseconds ? state.TakenBack!.Start : first.Began, now);

    /// <summary>An instance of a server that has ended once is not a problem that lasts. A crash loop is.</summary>
    private static bool IsLoop(ReaderTrouble trouble) => trouble.Ages.Count(age => age <= ReaderTrouble.Recent) > trouble.Instances;
}
