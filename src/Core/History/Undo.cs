using Newtonsoft.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>What has to change so that all keys with a prefix are again what they were. Made by <see cref="IKeyspaceHistory.PlanUndoAsync(ReadOnlyMemory{byte}, Revision, CancellationToken)"/>.</summary>
/// <param name="To">The revision whose state comes back.</param>
/// <param name="Seen">All changes up to this revision were taken into account.</param>
/// <param name="Steps">In key order. Empty if nothing has changed.</param>
/// <param name="Lost">Keys that stay as they are, in key order: they were changed, and what they were before is no longer retained. They may have been absent.</param>
/// <param name="LostPrefixes">
/// Prefixes that were deleted with all their keys, of which some may not come back: those that were last changed before <paramref name="RetainedFrom"/>.
/// </param>
/// <param name="RetainedFrom">The first revision whose changes are still retained.</param>
[GenerateSerializer, Alias("qs.UndoPlan")]
public sealed record UndoPlan(
    [property: Id(0)] Revision To,
    [property: Id(1)] Revision Seen,
    [property: Id(2), JsonProperty(TypeNameHandling = TypeNameHandling.None)] IReadOnlyList<UndoStep> Steps,
    [property: Id(3), JsonProperty(TypeNameHandling = TypeNameHandling.None)] IReadOnlyList<Key> Lost,
    [property: Id(4), JsonProperty(TypeNameHandling = TypeNameHandling.None)] IReadOnlyList<Key> LostPrefixes,
    [property: Id(5)] Revision RetainedFrom)
{
    /// <summary>Do it even if a guard of the keyspace refuses it, see <see cref="WriteOptions.OverrideGuard"/>. Default false.</summary>
    [Id(6)] public bool OverrideGuard { get; init; }

    /// <inheritdoc/>
    public override string ToString() =>
        $"UndoPlan {{ To = {To}, Seen = {Seen}, Steps = {ListText.Of(Steps)}, Lost = {ListText.Of(Lost)}, "
        + $"LostPrefixes = {ListText.Of(LostPrefixes)}, RetainedFrom = {RetainedFrom}, OverrideGuard = {OverrideGuard} }}";
}

/// <summary>What becomes of one key.</summary>
/// <param name="ChangedAt">The revision of its last change: what a commit compares with.</param>
/// <param name="IsThere">Whether the key exists now.</param>
/// <param name="Version">The revision whose value it gets again; null if it is deleted.</param>
[GenerateSerializer, Alias("qs.UndoStep")]
public sealed record UndoStep(
    [property: Id(0)] Key Key,
    [property: Id(1)] Revision ChangedAt,
    [property: Id(2)] bool IsThere,
    [property: Id(3)] Revision? Version);

/// <summary>How an undo ended.</summary>
/// <param name="Status">Unchanged if there was nothing to do; ConditionFailed if a key was changed after the plan was made. What was committed before stays.</param>
/// <param name="Keys">How many keys were set or deleted.</param>
/// <param name="Transactions">In how many transactions.</param>
/// <param name="Revision">The last revision that was committed.</param>
/// <param name="Changed">If a condition failed: the key that was changed.</param>
[GenerateSerializer, Alias("qs.UndoResult")]
public sealed record UndoResult(
    [property: Id(0)] CommitStatus Status,
    [property: Id(1)] int Keys,
    [property: Id(2)] int Transactions,
    [property: Id(3)] Revision Revision,
    [property: Id(4)] Key? Changed = null);
