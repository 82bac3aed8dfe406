using Newtonsoft.Json;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Which changes <see cref="ICatalog.ReadAuditPageAsync"/> returns.</summary>
[GenerateSerializer, Alias("qs.AuditFilter")]
public sealed record AuditFilter
{
    /// <summary>Only changes of keys in this keyspace. Null, the default: in all, and what was done to keyspaces.</summary>
    [Id(0)] public string? Keyspace { get; init; }

    /// <summary>Only changes by this application or person. Null, the default: by all.</summary>
    [Id(1)] public string? Principal { get; init; }

    /// <summary>Only changes before this revision: <see cref="AuditPage.Next"/> of the previous page. Null, the default: from the newest.</summary>
    [Id(2)] public Revision? Before { get; init; }

    /// <summary>Maximum number of revisions, 1 to 10,000. Default 100.</summary>
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include)]
    [Id(3)] public int Limit { get; init; } = 100;

    /// <summary>True to name every key of an ordinary transaction. <c>AuditKeys</c> reads those of a bulk transaction.</summary>
    [field: NonSerialized] internal bool WithAllKeys { get; init; }

    /// <inheritdoc cref="AuditRequest.KeysAfter"/>
    [field: NonSerialized] internal ReadOnlyMemory<byte> KeysAfter { get; init; }

    /// <inheritdoc cref="AuditRequest.Prefix"/>
    [field: NonSerialized] internal ReadOnlyMemory<byte> Prefix { get; init; }

    /// <inheritdoc cref="AuditRequest.Batch"/>
    [field: NonSerialized] internal string? Batch { get; init; }
}

/// <summary>One revision: who made it, when, and what it changed.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="CommittedAt">When the hub committed it, by its clock.</param>
/// <param name="Principal">The application or person whose credentials made the change, or <c>cert:NAME</c> for a certificate; null for a writer with neither.</param>
/// <param name="Keyspace">Null if it was deleted and its name is not known.</param>
/// <param name="Changes">The first of them, at most 20.</param>
/// <param name="ChangeCount">How many there are in all.</param>
[GenerateSerializer, Alias("qs.AuditEntry")]
public sealed record AuditEntry(
    [property: Id(0)] Revision Revision,
    [property: Id(1)] DateTimeOffset CommittedAt,
    [property: Id(2)] string? Principal,
    [property: Id(3)] string? Keyspace,
    [property: Id(4), JsonProperty(TypeNameHandling = TypeNameHandling.None)] IReadOnlyList<AuditedChange> Changes,
    [property: Id(5)] int ChangeCount)
{
    /// <summary>The guards that refused the change and that its writer has overridden, with a space between them; null if there were none.</summary>
    [Id(6)] public string? OverriddenGuards { get; init; }

    /// <summary>How many of the changes put a key. Null if the node is too old to count them.</summary>
    [Id(7)] public int? PutCount { get; init; }

    /// <summary>How many of the changes deleted one key. Null if the node is too old to count them.</summary>
    [Id(8)] public int? DeleteCount { get; init; }

    /// <summary>The ID that all revisions of one import or undo share, if it was written in batches; null for another write.</summary>
    [Id(9)] public string? Batch { get; init; }

    /// <summary>Equal for the batches of one change. A writer cannot join the change of another one by copying its ID.</summary>
    internal (string? Keyspace, string? Principal, string? Batch, Revision Alone) ChangeId =>
        (Keyspace, Principal, Batch, Batch is null ? Revision : Revision.None);

    /// <inheritdoc/>
    public override string ToString() =>
        $"AuditEntry {{ Revision = {Revision}, CommittedAt = {CommittedAt:O}, Principal = {Principal}, Keyspace = {Keyspace}, "
        + $"Changes = {ListText.Of(Changes)}, ChangeCount = {ChangeCount}, OverriddenGuards = {OverriddenGuards}, "
        + $"PutCount = {PutCount}, DeleteCount = {DeleteCount}, Batch = {Batch} }}";
}

/// <summary>What was done to a key or to a keyspace.</summary>
/// <param name="Kind">What was done.</param>
/// <param name="Key">The key, or the prefix of those that were deleted; empty for a change of the keyspace itself.</param>
[GenerateSerializer, Alias("qs.AuditedChange")]
public readonly record struct AuditedChange([property: Id(0)] ChangeKind Kind, [property: Id(1)] Key Key);

/// <summary>One page of changes, the newest first.</summary>
/// <param name="Next">Pass it as <see cref="AuditFilter.Before"/> to get the next page; null after the last one.</param>
/// <param name="RetainedFrom">On the last page: earlier changes than this revision are no longer retained. Null if there were none.</param>
[GenerateSerializer, Alias("qs.AuditPage")]
public sealed record AuditPage(
    [property: Id(0), JsonProperty(TypeNameHandling = TypeNameHandling.None)] IReadOnlyList<AuditEntry> Entries,
    [property: Id(1)] Revision? Next,
    [property: Id(2)] Revision? RetainedFrom)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"AuditPage {{ Entries = {ListText.Of(Entries)}, Next = {Next}, RetainedFrom = {RetainedFrom} }}";
}
