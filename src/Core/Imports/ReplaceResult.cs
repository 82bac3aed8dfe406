using Newtonsoft.Json;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>What a replacement has done, or in a dry run would do.</summary>
/// <param name="Changed">Keys that got another value, metadata or expiry. For a caller without the right to read, all rows count here.</param>
/// <param name="Unchanged">Rows that were not written, because their keys had them already.</param>
[GenerateSerializer, Alias("qs.ReplaceResult")]
public sealed record ReplaceResult(
    [property: Id(0)] long Added, [property: Id(1)] long Changed, [property: Id(2)] long Deleted, [property: Id(3)] long Unchanged)
{
    /// <summary>True if all differences have one revision. Otherwise readers could see a part of them, and the deletions came last.</summary>
    [Id(4)] public bool IsAtomic { get; init; }

    /// <summary>The revision from which on the keyspace has all rows. In a dry run, the revision at which the comparison began.</summary>
    [Id(5)] public Revision Revision { get; init; }

    /// <summary>The first 10,000 keys that were added.</summary>
    [Id(6), JsonProperty(TypeNameHandling = TypeNameHandling.None)] public IReadOnlyList<Key> AddedKeys { get; init; } = [];

    /// <summary>The first 10,000 keys that were changed.</summary>
    [Id(7), JsonProperty(TypeNameHandling = TypeNameHandling.None)] public IReadOnlyList<Key> ChangedKeys { get; init; } = [];

    /// <summary>The first 10,000 keys that were deleted.</summary>
    [Id(8), JsonProperty(TypeNameHandling = TypeNameHandling.None)] public IReadOnlyList<Key> DeletedKeys { get; init; } = [];

    /// <inheritdoc/>
    public override string ToString() =>
        $"ReplaceResult {{ Added = {Added}, Changed = {Changed}, Deleted = {Deleted}, Unchanged = {Unchanged}, "
        + $"IsAtomic = {IsAtomic}, Revision = {Revision} }}";
}
