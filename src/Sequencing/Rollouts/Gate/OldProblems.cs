using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Finds the problems that one application has in one region before a change, for its baseline.</summary>
internal static class OldProblems
{
    /// <summary>By cause: the instances that have it, or the runs of a job that have ended with it.</summary>
    /// <param name="intervenedAt">The log time of an intervention, which may have removed the cause of the crashes before it.</param>
    public static Dictionary<int, int> Of(IEnumerable<ApplicationReaders> readers, RegionEvidence region, long intervenedAt, bool isJob)
    {
        var running = Math.Max(1, readers.Sum(one => one.Running));
        var troubles =
            from one in readers
            from trouble in one.Troubles
            let ends = trouble.Ages.Count(age => region.Before(age) > intervenedAt)
            where !trouble.HasEnded || (ends > 0 && (isJob || IsLoop(trouble)))
            let isRun = isJob && trouble.HasEnded
            let isConstant = isJob && !(isRun && one.CleanEndAge < trouble.Ages[0])
            from cause in trouble.Causes
            group (Count: isRun ? ends : trouble.Instances, trouble.HasEnded, IsConstant: isConstant) by cause;
        return troubles.ToDictionary(
            all => all.Key,
            all => all.Any(one => one.IsConstant) || all.Sum(one => one.HasEnded ? 0 : one.Count) >= running
                ? ApplicationBaseline.All
                : all.Sum(one => one.Count));
    }

    /// <summary>An instance of a server that has ended once is not a problem that lasts. A crash loop is.</summary>
    private static bool IsLoop(ReaderTrouble trouble) => trouble.Ages.Count(age => age <= ReaderTrouble.Recent) > trouble.Instances;
}
