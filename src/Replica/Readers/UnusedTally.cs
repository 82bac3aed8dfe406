using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>Finds the keys that an application as a whole has not put to use.</summary>
internal static class UnusedTally
{
    private static readonly long LastTime = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>What can be kept of the list of a reader or of another node; null for nothing.</summary>
    public static UnusedKey[]? Bound(IEnumerable<UnusedKey>? keys) => keys
        ?.Where(one => StateReport.CanList(one.Key) && one.DueAt >= 0 && one.DueAt <= LastTime)
        .DistinctBy(one => one.Key).Take(StateReport.MaxUnused).ToArray() is [_, ..] kept ? kept : null;

    /// <summary>One instance that reads a key has tested it, but no instance can test a schedule. Null for none.</summary>
    /// <param name="lists">Of each running instance.</param>
    public static UnusedKey[]? Of(IReadOnlyList<UnusedKey[]?> lists) => Bound(
        from listed in lists.SelectMany(list => Bound(list)?.Index() ?? [])
        group listed by listed.Item.Key into same
        let dueAt = same.Where(one => one.Item.DueAt > 0).Min(one => (long?)one.Item.DueAt)
        where dueAt is not null || same.Count() == lists.Count
        orderby same.Min(one => one.Index)
        select new UnusedKey(same.Key, dueAt ?? 0));
}
