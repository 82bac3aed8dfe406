using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Whether the copy that a table follows has a staged write.</summary>
internal enum Arrival
{
    /// <summary>Not yet, or it is not known now.</summary>
    Pending,

    /// <summary>It has the write, which can still be taken back.</summary>
    Present,

    /// <summary>It has the write for good, or the revision is not a write to the table's keys.</summary>
    Final,

    /// <summary>The write does not arrive until a hold or a freeze ends.</summary>
    Held,

    /// <summary>The write will not arrive, or the caller cannot find that out.</summary>
    Failed,
}

/// <param name="At">The revision that the table must reach before the verdict applies to it.</param>
/// <param name="Problem">For <see cref="Arrival.Held"/> and <see cref="Arrival.Failed"/>.</param>
internal readonly record struct StagedVerdict(Arrival Arrival, Revision At = default, QuicksilverException? Problem = null);

/// <param name="Version">Of the table before the check.</param>
/// <param name="Began">A timestamp, as is <paramref name="Ended"/>.</param>
internal sealed record StagedCheck(StagedVerdict Verdict, long Version, long Began, long Ended);

/// <summary>What a write has made of a key, or that it has deleted a prefix.</summary>
/// <param name="Hash">A <see cref="ContentHash"/>.</param>
internal readonly record struct StagedKey(Key Key, ulong Hash, bool IsPrefix = false);
