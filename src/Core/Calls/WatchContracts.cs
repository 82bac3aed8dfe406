using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What changed in a keyspace after a position.</summary>
/// <param name="Requirement">Whose cluster the caller means, and for the first request what the answer must not be older than.</param>
/// <param name="Prefix">Only keys that start with these bytes; empty for all.</param>
/// <param name="After">The caller has all changes up to here; null for the first request, which only learns where to begin.</param>
/// <param name="MaxBytes">Most bytes of changes; the first revision always fits.</param>
/// <param name="MaxWait">Longest wait for a change.</param>
[GenerateSerializer, Immutable, Alias("qs.WatchRequest")]
internal sealed record WatchRequest(
    [property: Id(0)] ReadRequirement Requirement,
    [property: Id(1)] Payload Prefix,
    [property: Id(2)] LogPosition? After,
    [property: Id(3)] int MaxBytes,
    [property: Id(4)] TimeSpan MaxWait)
{
    /// <summary>Also who made each change, and when. A principal needs the right to write all of the keys, or to audit.</summary>
    [Id(5)] public bool WithAuthors { get; init; }

    /// <summary>Keys with one of these prefixes are wanted, too: each as <c>bytes</c>.</summary>
    [Id(6)] public Payload MorePrefixes { get; init; }

    /// <summary>The name that the watch follows. If it stands for another copy, the node answers at once and without changes.</summary>
    [Id(7)] internal string? Name { get; init; }

    /// <summary>A <see cref="WatchAnswer.Rest"/>: the page of the next bulk transaction that begins at this key is wanted.</summary>
    [Id(8)] internal Payload Start { get; init; }

    /// <summary>True if the watch gets the batches of an unfinished load, and neither waits for it nor ends at its mark.</summary>
    [Id(9)] internal bool PassesLoads { get; init; }
}

/// <param name="Status">Ok also where nothing changed.</param>
/// <param name="Changes">Whole revisions; see <see cref="ReadBlocks"/>. Empty where nothing changed.</param>
/// <param name="To">Everything up to here is in this answer or in those before it.</param>
/// <param name="Oldest">First revision whose changes the node still has.</param>
/// <param name="Problem">For people, where the status is not Ok.</param>
[GenerateSerializer, Immutable, Alias("qs.WatchAnswer")]
internal sealed record WatchAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] Payload Changes,
    [property: Id(3)] LogPosition To,
    [property: Id(4)] Revision Oldest,
    [property: Id(5)] string? Problem) : IReadAnswer
{
    /// <summary>
    /// For each revision of <see cref="Changes"/> in their order: log time <c>varint</c>, and the principal as <c>bytes</c>, empty for who was trusted with
    /// everything. Empty where nobody asked for it.
    /// </summary>
    [Id(6)] public Payload Authors { get; init; }

    /// <summary>
    /// With <see cref="Authors"/>, for each revision whose writer has overridden guards, in their order: revision <c>varint</c>, and the names of the guards as
    /// <c>bytes</c>, with a space between them.
    /// </summary>
    [Id(7)] public Payload Guards { get; init; }

    /// <summary>True if the request has <see cref="WatchRequest.MorePrefixes"/>. A client of version 0.7 fails such a watch without it.</summary>
    [Id(8)] public bool HasMorePrefixes { get; init; }

    /// <summary>
    /// The first key of a bulk transaction that this answer lacks; empty if it lacks none. With <see cref="ReadStatus.TooOld"/>, it says
    /// that the next revision can be read in pages. With changes, the caller must not move its cursor yet.
    /// </summary>
    [Id(9)] internal Payload Rest { get; init; }

    /// <summary>Why the node may lack changes.</summary>
    [Id(30)] internal Staleness Staleness { get; init; }

    /// <summary>The copy to which the watch of a name must move, or null. A node that is behind the watch does not decide that.</summary>
    internal KeyspaceInfo? FindMove(string? name, KeyspaceId watched) =>
        Context.Ring is { } ring && ring.Id != watched && ring.Name.Value == name && Context.Position.Revision >= To.Revision ? ring : null;
}
