using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>What the leader knows of one keyspace, from one View. Times are log times in milliseconds.</summary>
internal sealed record RolloutFacts(RolloutState State, long Now, string History, long Revision, IStagedCopies Copies)
{
    /// <summary>True if the history began with a restore a few minutes ago. Not every stored state names its history.</summary>
    public bool IsJustRestored { get; init; }

    public int FeatureLevel { get; init; } = FeatureLevels.Baseline;

    /// <summary>What the leader can still store; below 0 while it refuses new data.</summary>
    public long SpareBytes { get; init; } = long.MaxValue;

    /// <summary>Of the order that waits; 0 if none does.</summary>
    public long OrderRevision { get; init; }

    /// <summary>Null if none waits, or it cannot be read.</summary>
    public RolloutOrder? Order { get; init; }

    /// <summary>The length of the writers' log.</summary>
    public long NextSequence { get; init; }

    /// <summary>Says whether a keyspace exists. Valid only during the decision.</summary>
    public Func<string, bool> Exists { get; init; } = static _ => false;

    /// <summary>The revision of a key in the writers' keyspace, or 0 if it is absent. Valid only during the decision.</summary>
    public Func<Key, long> WrittenAt { get; init; } = static _ => 0;

    /// <summary>Of the hub and all regions; null if the leader has none yet.</summary>
    public IReadOnlyList<RegionEvidence>? Evidence { get; init; }
}

/// <summary>What a region has last reported.</summary>
/// <param name="Region">As in <see cref="RolloutPlan.RingOf"/>.</param>
/// <param name="AsOf">When it asked its nodes. The ages of its readers count from then.</param>
/// <param name="IsComplete">False if it may lack reports, because a node did not answer.</param>
/// <param name="Revision">The lowest of its nodes.</param>
/// <param name="CollectedFor">The time since the last start of one of its nodes.</param>
internal sealed record RegionEvidence(
    string Region, long AsOf, bool IsComplete, long Revision, TimeSpan CollectedFor, IReadOnlyList<RingReaders> Rings)
{
    /// <summary>After this time, a node has had a report from each reader that runs.</summary>
    public const long SilenceMilliseconds = 30_000;

    /// <summary>Null if the region has not reported its readers.</summary>
    public IReadOnlyList<ApplicationOperations>? Operations { get; init; }

    /// <summary>When one of its nodes last started, and so lost its reports.</summary>
    public long NodeStartedAt => Before(CollectedFor);

    public long Before(TimeSpan age) => AsOf - (long)age.TotalMilliseconds;

    public IReadOnlyList<ApplicationReaders> ReadersOf(string ring) =>
        Rings.FirstOrDefault(one => one.Keyspace == ring)?.Applications ?? [];
}

internal sealed record RingReaders(string Keyspace, IReadOnlyList<ApplicationReaders> Applications);

/// <summary>The content of the copies of a staged keyspace. Valid only during the decision.</summary>
internal interface IStagedCopies
{
    /// <summary>The first keys that mean something else in one copy than in another, in key order.</summary>
    IReadOnlyList<Key> Compare(string one, string other, int maxCount);

    /// <summary>Whether <see cref="Compare"/> has a key.</summary>
    bool Differs(string one, string other, Key key) => HashOf(one, key) != HashOf(other, key);

    /// <summary>As <see cref="ContentHash"/>, which leaves out the time to live.</summary>
    ulong HashOf(string copy, Key key);

    /// <summary>About how many bytes the rows of a copy take on disk.</summary>
    long SizeOf(string copy);

    /// <summary>True if a copy has one of the <see cref="LoadMarks"/>.</summary>
    bool IsLoading(string copy) => false;
}

/// <summary>One piece of the work of a phase. Each can be repeated.</summary>
internal abstract record RolloutWork
{
    /// <summary>After <see cref="RequireEqual"/>: gives the stable copy the times to live that writers have extended.</summary>
    public sealed record KeepRenewals(string From, string To) : RolloutWork;

    /// <summary>A problem if they differ.</summary>
    public sealed record RequireEqual(string Keyspace, string Other) : RolloutWork;

    /// <param name="Like">The keyspace whose settings it gets.</param>
    public sealed record Create(string Keyspace, string Like) : RolloutWork;

    public sealed record Delete(string Keyspace) : RolloutWork;

    /// <summary>Moves the <see cref="InventoryRows"/> to the keyspace that writers use from now on. No other work touches them.</summary>
    public sealed record MoveInventories(string From, string To) : RolloutWork;

    /// <summary>Makes <paramref name="To"/> equal to <paramref name="From"/>, in one transaction if that fits.</summary>
    /// <param name="Keys">Only these; null for all.</param>
    public sealed record Copy(string From, string To, IReadOnlyList<PushedKey>? Keys = null) : RolloutWork;

    /// <summary>As <see cref="Copy"/>, for the first ring. A problem if the change or its reversal needs several transactions.</summary>
    /// <param name="Later">The other rings. They and the stable copy get at once what means nothing to readers.</param>
    public sealed record Start(string From, string To, string Stable, bool InParts, IReadOnlyList<string> Later) : RolloutWork;

    /// <summary>Copies keys, unless that has been done. A problem if they are not as their sender saw them.</summary>
    public sealed record Push(string From, string To, RolloutPush Keys) : RolloutWork;
}

/// <param name="Problem">Why the rest of the work is not done, or null.</param>
internal sealed record WorkResult(string? Problem = null)
{
    public static WorkResult Done { get; } = new();

    /// <summary>Of <see cref="RolloutWork.Start"/>: the revision that it read, and the length of the writers' log at that.</summary>
    public (long Revision, long Sequence) Source { get; init; }

    /// <summary>Of <see cref="RolloutWork.Start"/>: the writers' keyspace was equal to the stable copy.</summary>
    public bool IsUnchanged { get; init; }
}
