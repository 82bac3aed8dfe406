using System.Collections.Immutable;

namespace Quicksilver.Configuration;

/// <summary>
/// Claims in their order. Immutable. Most sections have few children, which an array holds in a third of the memory of a
/// tree.
/// </summary>
internal readonly record struct ClaimSet(IReadOnlyList<PathClaim>? Items)
{
    private const int MaxInArray = 16;

    public IReadOnlyList<PathClaim> All => Items ?? [];

    public PathClaim? Min => Items is [var first, ..] ? first : null;

    /// <summary>Returns a copy of sorted claims, in which others have the place of one.</summary>
    public static PathClaim[] Splice(PathClaim[] sorted, PathClaim place, ReadOnlySpan<PathClaim> claims)
    {
        var index = Array.BinarySearch(sorted, place, PathClaim.Order);
        return [.. sorted.AsSpan(0, index < 0 ? ~index : index), .. claims, .. sorted.AsSpan(index < 0 ? ~index : index + 1)];
    }

    public ClaimSet Replace(PathClaim? old, PathClaim? next)
    {
        if ((Items ?? Array.Empty<PathClaim>()) is PathClaim[] { Length: < MaxInArray } few)
        {
            few = old is null ? few : Splice(few, old, []);
            return new(next is null ? few : Splice(few, next, [next]));
        }

        var many = All.ToImmutableSortedSet(PathClaim.Order);
        many = old is null ? many : many.Remove(old);
        return new(next is null ? many : many.Add(next));
    }
}
