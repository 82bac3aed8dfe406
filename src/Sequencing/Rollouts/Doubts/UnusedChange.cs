using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>Finds the signs that a change was not in use in the ring that has baked it.</summary>
internal static class UnusedChange
{
    private const int MaxNamedKeys = 3;

    /// <param name="hasRequests">True if the applications that read the change have had a request in the ring.</param>
    /// <param name="hasOnlyClientErrors">True if all those requests have got a client error.</param>
    public static IEnumerable<RolloutDoubt> Find(
        string name, RolloutFacts facts, RunningChange change, bool hasRequests, bool hasOnlyClientErrors)
    {
        var ring = facts.State.Ring;
        var readers = (facts.Evidence ?? []).SelectMany(region => region.ReadersOf(RolloutNames.Ring(name, ring)))
            .Where(one => one.Running > 0 && facts.State.Plan!.Counts(one.Name, one.Principal)).ToList();
        var listed = readers.SelectMany(one => one.Unused ?? []).Where(one => change.Has(Key.From(one.Key)))
            .OrderBy(one => one.Key, StringComparer.Ordinal).ToList();

        var scheduled = listed.Where(one => one.DueAt > facts.Now).DistinctBy(one => one.Key).ToList();
        foreach (var flag in scheduled.Take(MaxNamedKeys))
        {
            var due = DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(flag.DueAt, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
            yield return new(
                ring, DoubtKind.Unused,
                $"ring {ring} has not tested the schedule of '{flag.Key}', which switches that flag in all regions at once at {due:u}");
        }

        var unread = listed.Select(one => one.Key).Except(scheduled.Select(one => one.Key))
            .Where(key => readers.TrueForAll(one => !MayHaveUsed(one, key))).ToList();
        if (!hasRequests)
        {
            yield return RolloutDoubt.WithoutRequests(ring);
        }
        else if (hasOnlyClientErrors)
        {
            yield return new(ring, DoubtKind.Unused, $"all requests in ring {ring} got a client error, so none may have tested the change");
        }

        if (unread.Count > 0)
        {
            var named = string.Join(", ", unread.Take(MaxNamedKeys).Select(key => $"'{key}'"));
            var more = unread.Count > MaxNamedKeys ? " and more keys" : "";
            yield return new(ring, DoubtKind.Unused, $"no application in ring {ring} has read {named}{more} since the change");
        }
    }

    private static bool MayHaveUsed(ApplicationReaders readers, string key)
    {
        var mayRead = readers.Prefixes.Length == 0 || readers.Prefixes.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal));
        return mayRead && readers.Unused?.Any(one => one.Key == key && one.DueAt == 0) != true;
    }
}
