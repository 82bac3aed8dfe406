using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>Changes of who has a flag, and when. Invariant: a filter that is added never turns the flag on for anybody.</summary>
internal static class FilterEdits
{
    public const string Rollout = "DefaultRolloutPercentage";

    /// <summary>Changes the attributes by which the flag draws. One that is null stays, and an empty one is the user.</summary>
    public static void SetDraws(FlagDocument flag, string? percentBy, string? splitBy)
    {
        static string? Changed(string? old, string? given) => given?.Trim() switch
        {
            null => old,
            var same when same == old => old,
            "" or CallerAttributes.User => null,
            var name => name,
        };
        var old = FlagExtension.Of(flag) ?? new();
        var next = new FlagExtension(Changed(old.PercentBy, percentBy), Changed(old.SplitBy, splitBy));
        if (next != old)
        {
            next.WriteTo(flag);
        }
    }

    /// <summary>After a change of exclusions. An exclusion that was written by hand stays as it is.</summary>
    /// <param name="excluded">The groups that the change has excluded.</param>
    public static void UpdateExtension(FlagDocument flag, IEnumerable<string> excluded)
    {
        var extension = FlagExtension.Of(flag);
        if (extension is (null, null) || (extension is null && excluded.Any(Segment.IsName)))
        {
            new FlagExtension().WriteTo(flag);
        }
    }

    public static void SetPercent(FlagDocument flag, double share) => Audience(flag, shareIfNew: 0)[Rollout] = FlagEdit.CheckedShare(share);

    public static void Target(FlagDocument flag, FlagEdit.Target edit)
    {
        var (users, groups) = (FlagEdit.CheckedNames(edit.Users), FlagEdit.CheckedNames(edit.Groups));
        if (edit.How == FlagEdit.Targeting.Include)
        {
            var audience = Audience(flag, shareIfNew: 0);
            RemoveExclusions(flag, users, groups);
            audience.AddTexts("Users", users);
            foreach (var group in groups)
            {
                var entry = audience.List("Groups").Named("Name", group);
                if (edit.Share is not null || entry.Field("RolloutPercentage") is null)
                {
                    entry["RolloutPercentage"] = FlagEdit.CheckedShare(edit.Share ?? 100);
                }
            }

            return;
        }

        if (edit.How == FlagEdit.Targeting.Exclude)
        {
            // An exclusion alone must not turn the flag off for all others.
            _ = Audience(flag, shareIfNew: 100);
        }
        else
        {
            RemoveExclusions(flag, users, groups);
        }

        // In every targeting filter: one that is left out could still select them.
        foreach (var audience in Audiences(flag))
        {
            audience.RemoveTexts("Users", users);
            (audience["Groups"] as JsonArray)?.RemoveAll(group => groups.Contains(group.Text("Name")));
            if (edit.How == FlagEdit.Targeting.Exclude)
            {
                audience.Child("Exclusion").AddTexts("Users", users);
                audience.Child("Exclusion").AddTexts("Groups", groups);
            }
        }
    }

    public static void SetWindow(FlagDocument flag, DateTimeOffset? start, DateTimeOffset? end)
    {
        var windows = flag.FiltersOf(FilterKind.TimeWindow).ToList();
        if (start is null && end is null)
        {
            windows.ForEach(window => window.Parent!.AsArray().Remove(window));
            return;
        }

        if (end <= start)
        {
            throw new ArgumentException(
                $"The end, {FlagTimes.Format(end.Value)}, must be after the start, {FlagTimes.Format(start.Value)}.");
        }

        if (windows.Count > 1 || windows.Exists(window => window["parameters"].Field("Recurrence") is not null))
        {
            throw new ArgumentException(
                "The flag has several time windows, or one that repeats. Change its JSON, or remove the schedule first.");
        }

        var parameters = Filter(flag, FilterKind.TimeWindow).Child("parameters");
        foreach (var (name, time) in new[] { ("Start", start), ("End", end) })
        {
            // A time that cannot be read is not one that the person has removed: it stays, and the flag stays invalid.
            if (time is not null || FlagTimes.Parse(parameters.Text(name)) is not null)
            {
                parameters.Set(name, time is null ? null : FlagTimes.Format(time.Value));
            }
        }
    }

    public static void SetRequirement(FlagDocument flag, bool requiresAll)
    {
        if (!requiresAll && FlagExtension.Of(flag) is not null)
        {
            throw new ArgumentException("A flag that draws by an attribute or excludes a segment needs all of its filters to match.");
        }

        ThrowIfFiltersAreOverridden(flag);
        flag.Json.Child("conditions")["requirement_type"] = requiresAll ? "All" : "Any";
    }

    /// <summary>Of the first targeting filter, which is added if there is none.</summary>
    public static JsonObject Audience(FlagDocument flag, double shareIfNew)
    {
        var isNew = !flag.FiltersOf(FilterKind.Targeting).Any();
        var audience = Filter(flag, FilterKind.Targeting).Child("parameters").Child("Audience");
        if (isNew)
        {
            audience[Rollout] = shareIfNew;
        }

        return audience;
    }

    private static List<JsonObject> Audiences(FlagDocument flag) =>
        [.. flag.FiltersOf(FilterKind.Targeting).Select(filter => filter.Child("parameters").Child("Audience"))];

    private static void RemoveExclusions(FlagDocument flag, string[] users, string[] groups)
    {
        foreach (var audience in Audiences(flag))
        {
            audience["Exclusion"].RemoveTexts("Users", users);
            audience["Exclusion"].RemoveTexts("Groups", groups);
        }
    }

    /// <summary>The first filter of a kind. A new one is a further condition, although the library's default is an alternative.</summary>
    private static JsonObject Filter(FlagDocument flag, FilterKind kind)
    {
        ThrowIfFiltersAreOverridden(flag);
        if (flag.FiltersOf(kind).FirstOrDefault() is { } found)
        {
            return found;
        }

        ThrowIfNoFurtherCondition(flag);
        var conditions = flag.Json.Child("conditions");
        if (flag.Filters.Any())
        {
            conditions["requirement_type"] = "All";
        }

        return conditions.List("client_filters").Named("name", FilterNames.Of(kind));
    }

    /// <summary>Throws unless the flag keeps its meaning if all of its filters must match.</summary>
    public static void ThrowIfNoFurtherCondition(FlagDocument flag)
    {
        if (flag.HasUnnamedFilter)
        {
            throw new InvalidFlagException("one of its filters has no name");
        }

        var others = flag.Filters.Count();
        if (others > 1 && !flag.RequiresAll)
        {
            throw new ArgumentException(
                $"The flag is on if any one of its {others} filters matches, so a further filter would turn it on for more users. " +
                "First require all filters to match (conditions.requirement_type All), or remove some.");
        }

        if (!flag.RequiresAll && flag.FiltersOf(FilterKind.Custom).FirstOrDefault() is { } custom)
        {
            throw new ArgumentException(
                $"If all filters must match, the library skips '{custom.Text("name")}' for a caller without its context, who would then " +
                "get the flag. If that filter needs no context, set conditions.requirement_type to All first.");
        }
    }

    private static void ThrowIfFiltersAreOverridden(FlagDocument flag)
    {
        var name = flag.Json["allocation"].Text("default_when_disabled");
        var variant = flag.Variants.FirstOrDefault(one => one.Text("name") == name);
        if (variant.Text("status_override")?.Trim().ToUpperInvariant() is "ENABLED" or "1")
        {
            throw new ArgumentException(
                $"The variant '{name}' turns the flag on for all whom its filters leave out. Remove its status_override first.");
        }
    }
}
