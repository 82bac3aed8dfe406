using System.Collections.Concurrent;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>Turns the attributes of a caller into groups: its segments, and its <see cref="Draws"/>. Safe for concurrent use.</summary>
internal sealed class ComputedGroups(FlagSource[] newestFirst)
{
    /// <summary>The names come from flags and segments, so callers cannot make it grow.</summary>
    private readonly ConcurrentDictionary<(string, string), bool> _logged = new();

    public IEnumerable<string> SegmentNames => newestFirst.SelectMany(source => source.Flags.Segments.Keys);

    private SourcePlan Plan => newestFirst[0].Plan;

    /// <param name="rule">The only rule that will see the groups; null if any flag may.</param>
    public List<string> Of(string? user, IEnumerable<string>? groups, IReadOnlyDictionary<string, object?>? attributes, AudienceRule? rule)
    {
        var (caller, names) = (new CallerAttributes(user, attributes, Plan.Time) { Groups = groups }, new List<string>());
        for (var i = 0; i < newestFirst.Length; i++)
        {
            foreach (var (name, row) in newestFirst[i].Flags.Segments)
            {
                if (rule?.Segments.Contains(name) != false && row.Flag.Segment is { } segment
                    && (i == 0 || !IsReplaced(name, i)) && segment.FindUnmet(caller) is null)
                {
                    names.Add(name);
                }
            }

            if (rule is null)
            {
                AddDraws(i, caller, names);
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
        .Select(source => source.Flags.Segments.GetValueOrDefault(name)).FirstOrDefault(found => found is not null)?.Flag.Segment;

    public void OnMissingAttribute(string flag, string attribute)
    {
        if (IsNew(flag, attribute))
        {
            Plan.Logger.FlagLacksAttribute(flag, attribute);
        }
    }

    private void AddDraws(int source, CallerAttributes caller, List<string> names)
    {
        var flags = newestFirst[source].Flags;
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

    private bool IsReplaced(string segment, int source) => newestFirst.Take(source).Any(later => later.Flags.Segments.ContainsKey(segment));

    private bool IsOverridden(string flag, int source) => newestFirst.Take(source).Any(later => later.Flags.HasValid(flag));
}
