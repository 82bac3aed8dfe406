using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Who changed what, the newest first.</summary>
/// <param name="Keyspace">Only keys of this one; null for all keyspaces, and what was done to them.</param>
/// <param name="Principal">Only changes by this one; null for all.</param>
/// <param name="UpTo">The newest revision that is wanted; null for the newest that there is.</param>
/// <param name="Limit">Most revisions of the answer, 1 to <see cref="Limits.MaxScanRows"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.AuditRequest")]
internal sealed record AuditRequest(
    [property: Id(0)] ReadRequirement Requirement,
    [property: Id(1)] KeyspaceName? Keyspace,
    [property: Id(2)] string? Principal,
    [property: Id(3)] Revision? UpTo,
    [property: Id(4)] int Limit)
{
    /// <summary>True to name every key of a revision.</summary>
    [Id(5)] internal bool WithAllKeys { get; init; }

    /// <summary>True if the caller fetches the keys of a bulk transaction with <see cref="KeysAfter"/>.</summary>
    [Id(6)] internal bool PagesKeys { get; init; }

    /// <summary>If set, the answer is one page of the keys after this one, of the bulk transaction <see cref="UpTo"/>.</summary>
    [Id(7)] internal Payload KeysAfter { get; init; }

    /// <summary>Only keys with this prefix are named and counted. An older node ignores it.</summary>
    [Id(8)] internal Payload Prefix { get; init; }

    /// <summary>Only revisions with this <see cref="AuditedRevision.Batch"/>. An older node ignores it.</summary>
    [Id(9)] internal string? Batch { get; init; }
}

/// <param name="Key">The key, or the prefix; empty where it is about the keyspace.</param>
[GenerateSerializer, Immutable, Alias("qs.AuditedKey")]
internal readonly record struct AuditedKey([property: Id(0)] ChangeKind Kind, [property: Id(1)] Payload Key);

/// <summary>One revision: who made it, and what it changed.</summary>
/// <param name="Principal">Null for who was trusted with everything.</param>
/// <param name="Keyspace">Null where it was deleted, and its name is not known any more.</param>
/// <param name="Keys">The first of them.</param>
/// <param name="KeyCount">How many there are in all.</param>
[GenerateSerializer, Immutable, Alias("qs.AuditedRevision")]
internal sealed record AuditedRevision(
    [property: Id(0)] Revision Revision,
    [property: Id(1)] LogTime Time,
    [property: Id(2)] string? Principal,
    [property: Id(3)] KeyspaceName? Keyspace,
    [property: Id(4)] AuditedKey[] Keys,
    [property: Id(5)] int KeyCount)
{
    /// <summary>Names of the guards that the writer has overridden, with a space between them; null for none.</summary>
    [Id(6)]
    public string? OverriddenGuards { get; init; }

    /// <summary>How many of the keys were put. Null from an older node.</summary>
    [Id(7)] internal int? PutCount { get; init; }

    /// <summary>How many of the keys were deleted, without deleted prefixes. Null from an older node.</summary>
    [Id(8)] internal int? DeleteCount { get; init; }

    /// <summary>The ID that the batches of one change share; null for another write.</summary>
    [Id(9)] internal string? Batch { get; init; }
}

/// <param name="Next">Everything after this revision was looked at.</param>
/// <param name="HasMore">Whether there may be more up to <paramref name="Next"/>: it is full, or the node has looked at enough, or the hub goes on.</param>
/// <param name="Oldest">First revision whose changes the node still has.</param>
/// <param name="Problem">For people, where the status is not Ok.</param>
[GenerateSerializer, Immutable, Alias("qs.AuditAnswer")]
internal sealed record AuditAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] AuditedRevision[] Revisions,
    [property: Id(3)] Revision Next,
    [property: Id(4)] bool HasMore,
    [property: Id(5)] Revision Oldest,
    [property: Id(6)] string? Problem) : IReadAnswer;
