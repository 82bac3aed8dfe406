using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a read asks of the node that answers it.</summary>
/// <param name="Consistency">See <see cref="ReadConsistency"/>.</param>
/// <param name="Cluster">The cluster that <paramref name="AtLeast"/> belongs to; zero where the caller knows none yet.</param>
/// <param name="AtLeast">The least position for a session read. Of a linearizable read only its history counts.</param>
/// <param name="AllowStaleWhenCutOff">Accept an older View where the node is behind and the hub cannot be asked.</param>
[GenerateSerializer, Immutable, Alias("qs.ReadRequirement")]
internal readonly record struct ReadRequirement(
    [property: Id(0)] ReadConsistency Consistency,
    [property: Id(1)] ClusterUuid Cluster,
    [property: Id(2)] LogPosition AtLeast,
    [property: Id(3)] bool AllowStaleWhenCutOff)
{
    /// <summary>
    /// The principal who reads; null for whoever is trusted with everything. Set by the node that knows who asked, and judged by the policies in the View
    /// that answers.
    /// </summary>
    [Id(4)] public string? OnBehalf { get; init; }

    /// <summary>
    /// True if this continues an answer that was given at <see cref="AtLeast"/>: the next page of an eventual scan, or a part of a large value. A region
    /// that still has that history answers from it, also if the hub was restored since.
    /// </summary>
    [Id(5)] public bool IsContinuation { get; init; }

    /// <summary>
    /// The id of the credential with which <see cref="OnBehalf"/> was authenticated; the node that answers checks that it still
    /// exists. If it is null, only the name is checked.
    /// </summary>
    [Id(6)] internal string? Credential { get; init; }

    /// <summary>Of a read that another node answers: the region of the node that was asked first, whose ring is meant.</summary>
    [Id(7)] internal string? Region { get; init; }

    /// <summary>True if the caller follows <see cref="AnswerContext.Ring"/>. A node of version 0.7 makes a rollout wait for any other client.</summary>
    [Id(8)] internal bool KnowsRings { get; init; }
}

/// <summary>How a read ended. On the wire: explicit numbers, append-only.</summary>
internal enum ReadStatus : byte
{
    Unspecified = 0,
    Ok = 1,

    /// <summary>The node stands before the required position and did not reach it in time; a region could not ask the hub either.</summary>
    NotYet = 2,

    KeyspaceNotFound = 3,

    /// <summary>The position asked for is of another cluster or history.</summary>
    ForeignPosition = 4,

    /// <summary>A linearizable read found no leader, or the node is stopping.</summary>
    Unavailable = 5,

    /// <summary>The request is malformed or over a limit; the answer's problem says what.</summary>
    Invalid = 6,

    /// <summary>Too many reads wait already.</summary>
    Overloaded = 7,

    /// <summary>What was asked for is damaged on this node's disk; it is not served.</summary>
    Damaged = 8,

    /// <summary>This node does not hold the keyspace (<c>Quicksilver:Keyspaces</c>).</summary>
    KeyspaceNotHeld = 9,

    /// <summary>A watch is to go on from a revision whose changes are not in the log any more; the answer says which is the oldest.</summary>
    TooOld = 10,

    /// <summary>The keyspace of a watch was deleted.</summary>
    KeyspaceDeleted = 11,

    /// <summary>The principal may not read this.</summary>
    Denied = 12,

    /// <summary>The key exists, but this node does not keep its value, and no owner or upstream has supplied it.</summary>
    ValueUnavailable = 13,

    /// <summary>
    /// As <see cref="ValueUnavailable"/>, but a retry will not help soon: each source lacks the value or is known to be down.
    /// </summary>
    NoValueSource = 14,

    /// <summary>The key or secret with which the principal was authenticated has been removed.</summary>
    CredentialRefused = 15,
}

/// <summary>A multi-read of one keyspace: all keys from one View.</summary>
/// <param name="Keys">See <see cref="ReadBlocks.PackKeys(IReadOnlyList{Key})"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.GetManyRequest")]
internal sealed record GetManyRequest(
    [property: Id(0)] ReadRequirement Requirement,
    [property: Id(1)] Payload Keys)
{
    /// <summary>True if the keys are those of several callers: a value that is slow to come from another node is left out, as <see cref="RowState.Deferred"/>.</summary>
    [Id(2)] internal bool MayDefer { get; init; }

    /// <summary>How many nodes have passed this read on to their upstream, because they lack the values.</summary>
    [Id(3)] internal byte Hops { get; init; }

    /// <summary>
    /// Not empty if a downstream node wants the values behind its stubs, which may have been replaced since: see <c>FetchBlocks</c>.
    /// </summary>
    [Id(4)] internal Payload Stubs { get; init; }

    /// <summary>True if the values are for a move or a big scan, so that no node caches them.</summary>
    [Id(5)] internal bool IsBulk { get; init; }
}

/// <param name="Rows">One row per key, in the order of the request; see <see cref="ReadBlocks"/>. Empty unless the status is Ok.</param>
/// <param name="Problem">For people, where the status is not Ok.</param>
[GenerateSerializer, Immutable, Alias("qs.GetManyAnswer")]
internal sealed record GetManyAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] Payload Rows,
    [property: Id(3)] string? Problem) : IReadAnswer;

/// <summary>What a scan sends of each row, and in which order. On the wire: explicit numbers, append-only.</summary>
[Flags]
internal enum ScanFlags : byte
{
    /// <summary>All of each row, in key order.</summary>
    None = 0,

    /// <summary>No values, and no metadata either unless it is asked for: where they would be is nothing.</summary>
    KeysOnly = 1,

    /// <summary>Metadata also with <see cref="KeysOnly"/>.</summary>
    WithMetadata = 2,

    /// <summary>The last key first.</summary>
    Reverse = 4,

    /// <summary>In place of rows, the number and the bytes of the keys with the prefix that the caller may read. Not with other flags.</summary>
    Size = 8,

    /// <summary>In place of rows, the limits of the keyspace's guard on deletes. Only for its writers, and linearizable.</summary>
    DeleteLimits = 16,

    /// <summary>With <see cref="DeleteLimits"/>: also the number of keys to which a limit in per cent refers.</summary>
    WithKeyCount = 32,

    /// <summary>In place of rows, the outline of the keyspace's rollout, which names no key. Not with other flags.</summary>
    Rollout = 64,
}

/// <summary>One page of the rows of a keyspace in key order or against it, all from one View.</summary>
/// <param name="Prefix">Only keys that start with these bytes; empty for all.</param>
/// <param name="Start">Only keys at or after this one; empty for no lower bound.</param>
/// <param name="End">Only keys before this one; empty for no upper bound.</param>
/// <param name="Limit">Most rows of the page, 1 to <see cref="Limits.MaxScanRows"/>; the page may end earlier by size.</param>
/// <param name="Cursor">The cursor of the page before; empty for the first page.</param>
[GenerateSerializer, Immutable, Alias("qs.ScanRequest")]
internal sealed record ScanRequest(
    [property: Id(0)] ReadRequirement Requirement,
    [property: Id(1)] Payload Prefix,
    [property: Id(2)] Payload Start,
    [property: Id(3)] Payload End,
    [property: Id(4)] int Limit,
    [property: Id(5)] Payload Cursor)
{
    /// <summary>What is sent, and in which order; the same for all pages of a scan.</summary>
    [Id(6)] public ScanFlags Flags { get; init; }

    /// <summary>
    /// True if the page may have a bulk transaction that the earlier pages lack, because the caller repairs them from the change log.
    /// </summary>
    [Id(7)] internal bool AcceptsMixedPages { get; init; }

    /// <summary>
    /// True if the page may be one that the node keeps for all readers: compressed, and a few seconds older than the answer. The
    /// caller repairs it from the change log.
    /// </summary>
    [Id(8)] internal bool AcceptsSharedPages { get; init; }
}

/// <param name="Rows">Rows with their keys; see <see cref="ReadBlocks"/>.</param>
/// <param name="Cursor">Where to go on; empty when nothing is left. A page may be short and still have one.</param>
[GenerateSerializer, Immutable, Alias("qs.ScanAnswer")]
internal sealed record ScanAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] Payload Rows,
    [property: Id(3)] Payload Cursor,
    [property: Id(4)] string? Problem) : IReadAnswer
{
    /// <summary>The length of the rows before their <see cref="PageCompression"/>; 0 if they are not compressed.</summary>
    [Id(5)] internal int RawLength { get; init; }

    /// <summary>The revision of a shared page that is older than the context; otherwise none.</summary>
    [Id(6)] internal Revision ReadAt { get; init; }
}
