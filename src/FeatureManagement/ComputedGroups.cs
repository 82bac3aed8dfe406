using System.Collections.Concurrent;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>Turns the attributes of a caller into groups: its segments, and its <see cref="Draws"/>. Safe for concurrent use.</summary>
internal sealed class ComputedGroups(FlagSource[] newestFirst)
{
    /// <summary>The names come from flags and segments, so callers cannot make it grow.</summary>
    private readonly ConcurrentDictionary<(string, string), bool> _logged = new();

    public IEnumerable<string> SegmentNames =>
        newestFirst.SelectMany(source => source.Flags.Current.Segments).Select(segment => segment.Name);

    private SourcePlan Plan => newestFirst[0].Plan;

    /// <param name="rule">The only rule that will see the groups; null if any flag may.</param>
    public List<string> Of(string? user, IEnumerable<string>? groups, IReadOnlyDictionary<string, object?>? attributes, AudienceRule? rule)
    {
        var (caller, names) = (new CallerAttributes(user, attributes, Plan.Time) { Groups = groups }, new List<string>());
        for (var i = 0; i < newestFirst.Length; i++)
        {
            var flags = newestFirst[i].Flags.Current;
            if (rule is null)
            {
                AddSegments(i, flags.Segments, caller, names);
                AddDraws(i, flags, caller, names);
                continue;
            }

            foreach (var name in rule.Segments)
            {
                AddSegments(i, flags[name].Segments, caller, names);
            }
        }

        if (rule?.By is { } by)
        {
            Draws.AddUnit(by, caller, names);
        }

        if (caller.Unused is { } unused)
        {
            foreach (var (attribute, reason) in unused.Where(one => IsNew(one.Key, one.Value)))
            {
                Plan.Logger.AttributeUnusable(attribute, reason);
            }
        }

        return names;
    }

    /// <summary>
    /// The segments of a rule for a caller whose attributes were not given. Invariant: a doubt never turns the flag on, so the caller
    /// is then in an excluded segment, and not in a targeted one.
    /// </summary>
    public List<string> WithoutAttributes(string? user, IEnumerable<string>? groups, AudienceRule rule)
    {
        var caller = new CallerAttributes(user, null, Plan.Time) { Groups = groups };
        return [.. rule.Segments.Where(name => Find(name)?.HasWithoutAttributes(caller) ?? rule.ExcludedSegments.Contains(name))];
    }

    /// <summary>Those of the segments that have a caller whatever its attributes are.</summary>
    public List<string> FindKnown(string? user, IEnumerable<string>? groups, IEnumerable<string> segments)
    {
        var caller = new CallerAttributes(user, null, Plan.Time) { Groups = groups };
        return [.. segments.Where(name => Find(name)?.HasWithoutAttributes(caller) == true)];
    }

    /// <summary>Null if the segment is missing, or has no valid version.</summary>
    public Segment? Find(string name) => newestFirst
        .Select(source => source.Flags.Current[name].FindSegment(name)).FirstOrDefault(found => found is not null)?.Flag.Segment;

    public void OnMissingAttribute(string flag, string attribute)
    {
        if (IsNew(flag, attribute))
        {
            Plan.Logger.FlagLacksAttribute(flag, attribute);
        }
    }

    private void AddSegments(int source, KeyFlag[] segments, CallerAttributes caller, List<string> names)
    {
        foreach (var row in segments)
        {
            if (row.Flag.Segment is { } segment && (source == 0 || !IsReplaced(row.Name, source)) && segment.FindUnmet(caller) is null)
            {
                names.Add(row.Name);
            }
        }
    }

    private void AddDraws(int source, FlagLookup flags, CallerAttributes caller, List<string> names)
    {
        foreach (var attribute in flags.DrawnBy)
        {
            Draws.AddUnit(attribute, caller, names);
        }

        foreach (var flag in flags.WithSplit)
        {
            if (source == 0 || !IsOverridden(flag.Name, source))
            {
                flag.Rules!.Split!.AddGroup(caller, names);
            }
        }
    }

    private bool IsNew(string name, string detail) => !_logged.ContainsKey((name, detail)) && _logged.TryAdd((name, detail), true);

    private bool IsReplaced(string segment, int source) =>
        newestFirst.Take(source).Any(later => later.Flags.Current[segment].FindSegment(segment) is not null);

    private bool IsOverridden(string flag, int source) =>
        newestFirst.Take(source).Any(later => later.Flags.Current[flag].Winner is { Fault: null });
}
