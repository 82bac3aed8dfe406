using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>On the wire: explicit numbers, append-only.</summary>
internal enum SummaryKind : byte
{
    Unspecified = 0,

    /// <summary>The keyspace of a name; for a copy, its staged keyspace.</summary>
    One = 1,

    /// <summary>The keyspaces whose names start with a text, with their contents.</summary>
    List = 2,

    /// <summary>The staged keyspaces whose names start with a text.</summary>
    Staged = 3,
}

/// <param name="After">Only names after this one; null for the first page.</param>
[GenerateSerializer, Immutable, Alias("qs.SummaryRequest")]
internal sealed record SummaryRequest([property: Id(0)] SummaryKind Kind, [property: Id(1)] string Name, [property: Id(2)] string? After)
{
    public const int PageSize = 50;
}

/// <summary>Describes only the keys that the caller may read.</summary>
/// <param name="IsExact">False for an estimate.</param>
/// <param name="ChangedAt">None if the last change is not among the recent records of the change log.</param>
/// <param name="Samples">The first short values, which show what the keyspace is used for.</param>
[GenerateSerializer, Immutable, Alias("qs.KeyspaceContents")]
internal sealed record KeyspaceContents(
    [property: Id(0)] long Keys, [property: Id(1)] long Bytes, [property: Id(2)] bool IsExact, [property: Id(3)] LogTime ChangedAt,
    [property: Id(4)] Payload[] Samples)
{
    /// <summary>True if <see cref="Keys"/> is an estimate of all keys.</summary>
    [Id(5)] public bool IsEstimate { get; init; }

    /// <inheritdoc cref="MeasuredSize.IsCounting"/>
    [Id(6)] public bool IsCounting { get; init; }
}

/// <summary>A keyspace with all its copies, and what one caller may do with it.</summary>
/// <param name="Source">What the caller reads and edits: the keyspace itself, its writers' keyspace, or else its stable copy.</param>
/// <param name="Readable">Prefixes of <paramref name="Source"/>, in order. None of them covers another.</param>
[GenerateSerializer, Immutable, Alias("qs.KeyspaceSummary")]
internal sealed record KeyspaceSummary(
    [property: Id(0)] string Name, [property: Id(1)] string Source, [property: Id(2)] Payload[] Readable,
    [property: Id(3)] Payload[] Writable, [property: Id(4)] bool MayManage)
{
    [Id(5)] public bool IsStaged { get; init; }

    /// <summary>
    /// A <see cref="RolloutState"/>, or for the reader of a prefix its <see cref="RolloutState.Outline"/>. Empty for other callers.
    /// </summary>
    [Id(6)] public Payload State { get; init; }

    /// <summary>Whether <see cref="Readable"/> also holds for the rings and the stable copy.</summary>
    [Id(7)] public bool SeesRings { get; init; }

    [Id(8)] public bool MaySteer { get; init; }

    /// <summary>Null if it was not asked for, the caller may read no key, or the node does not replicate the keyspace.</summary>
    [Id(9)] public KeyspaceContents? Contents { get; init; }

    /// <summary><see cref="TimeCorrections.Text"/>, for the times in <see cref="State"/>.</summary>
    [Id(10)] public string? Corrections { get; init; }
}

/// <param name="Next">For <see cref="SummaryRequest.After"/>; null on the last page.</param>
/// <param name="MayCreate">Whether the caller may create a keyspace with the name of the request; without a name, any keyspace.</param>
[GenerateSerializer, Immutable, Alias("qs.SummaryAnswer")]
internal sealed record SummaryAnswer(
    [property: Id(0)] ReadStatus Status, [property: Id(1)] KeyspaceSummary[] Keyspaces, [property: Id(2)] string? Next,
    [property: Id(3)] bool MayCreate, [property: Id(4)] string? Problem);

/// <summary>Tells a caller which keyspaces it has, and what it may do with them (key: 0).</summary>
[Alias("qs.ISummary")]
internal interface ISummaryGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>Grain type, by which a node's manifest says whether its build has this grain.</summary>
    const string Type = "qs.summary";

    /// <summary>One page, in name order. The work for a keyspace does not grow with the number of its keys.</summary>
    [Alias("List"), AlwaysInterleave, ResponseTimeout("00:00:10")]
    ValueTask<SummaryAnswer> List(SummaryRequest request, ReadRequirement requirement, CancellationToken cancellation = default);
}
