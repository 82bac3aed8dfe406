using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What is asked of the past. On the wire: explicit numbers, append-only.</summary>
[Flags]
internal enum HistoryFlags : byte
{
    /// <summary>The changes of one key, with who made them and when.</summary>
    None = 0,

    /// <summary>The changes of all keys that start with what stands in place of the key.</summary>
    Prefix = 1,

    /// <summary>No values and no metadata: where they would be is nothing.</summary>
    KeysOnly = 2,

    /// <summary>Who made a change, and when, may be missing: a node need not ask another one for it.</summary>
    ValuesOnly = 4,

    /// <summary>
    /// With <see cref="Prefix"/>: instead of changes, the rows from before the change log that were replaced since, in key order. Only for nodes that have
    /// answered with a <see cref="HistoryAnswer.CompleteFrom"/>.
    /// </summary>
    Kept = 8,

    /// <summary>
    /// To the catalog, with the name of a deleted keyspace as the key: its rows in key order, or with a limit of 0 its catalog row.
    /// <see cref="HistoryRequest.UpTo"/> is the revision of the deletion; null for the last one.
    /// </summary>
    DeletedKeyspace = 16,

    /// <summary>
    /// Instead of changes: the values of <see cref="HistoryRequest.Versions"/>, with the first of their keys as the key. The answer has
    /// one change for each of the first versions, which is absent if the version is not retained. Nodes of 0.7 reject this flag.
    /// </summary>
    Versions = 32,
}

/// <summary>Why an answer has no earlier changes. On the wire: explicit numbers, append-only.</summary>
internal enum HistoryEnd : byte
{
    Unspecified = 0,

    /// <summary>It is full, or the node has looked at enough: go on at <see cref="HistoryAnswer.Next"/>.</summary>
    More = 1,

    /// <summary>There are none after <see cref="HistoryRequest.After"/>.</summary>
    Asked = 2,

    /// <summary>There were none: the keyspace began here.</summary>
    Keyspace = 3,

    /// <summary>The change log begins here. What was before is not known.</summary>
    Log = 4,

    /// <summary>The principal got the right to read the keys here. What was before is not told.</summary>
    Rights = 5,
}

/// <summary>Changes of a key, or of all keys with a prefix, the newest first.</summary>
/// <param name="Key">The key; with <see cref="HistoryFlags.Prefix"/> a prefix, empty for all keys.</param>
/// <param name="UpTo">The newest revision that is wanted; null for the newest that there is.</param>
/// <param name="After">Only changes after this revision.</param>
/// <param name="Limit">Most revisions of the answer, 0 to <see cref="Limits.MaxScanRows"/>. With 0 the answer only says where it would begin.</param>
[GenerateSerializer, Immutable, Alias("qs.HistoryRequest")]
internal sealed record HistoryRequest(
    [property: Id(0)] ReadRequirement Requirement,
    [property: Id(1)] Payload Key,
    [property: Id(2)] HistoryFlags Flags,
    [property: Id(3)] Revision? UpTo,
    [property: Id(4)] Revision After,
    [property: Id(5)] int Limit)
{
    /// <summary>Instead of <see cref="UpTo"/>: up to the last revision that was committed at or before this time.</summary>
    [Id(6)] public LogTime? Time { get; init; }

    /// <summary>For answers in key order, and for a bulk transaction at <see cref="UpTo"/>: the first key that is wanted.</summary>
    [Id(7)] public Payload Start { get; init; }

    /// <summary>True if the caller continues at <see cref="HistoryAnswer.NextKey"/>. Others never get a part of a revision.</summary>
    [Id(8)] public bool TakesPages { get; init; }

    /// <summary>With <see cref="HistoryFlags.Versions"/>: a revision and a key for each wanted version, in ascending order.</summary>
    [Id(9)] public Payload Versions { get; init; }
}

/// <param name="Changes">As in a <see cref="WatchAnswer"/>, but the newest first. Of one key there is one change for each revision.</param>
/// <param name="Authors">As in a <see cref="WatchAnswer"/>. A log time of 0 stands for a change whose record is not there any more; principals do not hear names.</param>
/// <param name="From">Where the answer begins: the revision that was asked for, or that of the time that was.</param>
/// <param name="Next">Every change after this revision and up to <paramref name="From"/> is in the answer.</param>
/// <param name="Oldest">First revision whose changes the node still has.</param>
/// <param name="Problem">For people, where the status is not Ok.</param>
[GenerateSerializer, Immutable, Alias("qs.HistoryAnswer")]
internal sealed record HistoryAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] Payload Changes,
    [property: Id(3)] Payload Authors,
    [property: Id(4)] Revision From,
    [property: Id(5)] Revision Next,
    [property: Id(6)] HistoryEnd End,
    [property: Id(7)] Revision Oldest,
    [property: Id(8)] string? Problem) : IReadAnswer
{
    /// <summary>
    /// With <see cref="HistoryEnd.Log"/>: as of this revision or a later one, a key that has neither an earlier change nor a kept row did not exist. Null if that is
    /// not known of any revision.
    /// </summary>
    [Id(9)] public Revision? CompleteFrom { get; init; }

    /// <summary>
    /// Not empty if the answer ends within the bulk transaction at <see cref="Next"/>: the <see cref="HistoryRequest.Start"/> of its rest.
    /// </summary>
    [Id(10)] public Payload NextKey { get; init; }

    /// <summary>What was added to <see cref="HistoryRequest.Time"/>, because the hub's time was that far ahead of its wall clock.</summary>
    [Id(20)] public TimeSpan Skew { get; init; }
}
