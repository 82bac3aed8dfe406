using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Callers without a user and without groups get no variant by percentage. Segments give such a caller a context, in which the library
/// would hash an empty name: a segment that a flag does not name would then change its variant.
/// </summary>
internal static class Visitors
{
    private const string Group = "segments//visitors";

    /// <summary>The groups of a caller's context.</summary>
    /// <param name="segments">The segments that have the caller. It is the list that is returned.</param>
    public static List<string> GroupsOf(string? user, IEnumerable<string>? groups, List<string> segments)
    {
        var count = segments.Count;
        segments.AddRange(groups ?? []);
        if (string.IsNullOrEmpty(user) && segments.Count == count)
        {
            segments.Add(Group);
        }

        return segments;
    }

    /// <summary>The definition, with a last group that gives visitors the default variant before the percentages are tried.</summary>
    /// <param name="split">Takes the place of the percentages; null if they draw users.</param>
    public static FeatureDefinition WithDefaultVariant(FeatureDefinition flag, VariantSplit? split)
    {
        if (flag.Allocation is not { } allocation || !allocation.Percentile.Any())
        {
            return flag;
        }

        // A name that no variant has gives no variant. For null, the library would log a warning.
        var visitors = new GroupAllocation { Variant = allocation.DefaultWhenEnabled ?? Group, Groups = [Group] };
        return new()
        {
            Name = flag.Name, Status = flag.Status, EnabledFor = flag.EnabledFor, RequirementType = flag.RequirementType,
            Variants = flag.Variants, Telemetry = flag.Telemetry,
            Allocation = new()
            {
                DefaultWhenEnabled = allocation.DefaultWhenEnabled, DefaultWhenDisabled = allocation.DefaultWhenDisabled, Seed = allocation.Seed,
                User = allocation.User, Group = [.. allocation.Group, .. split?.Groups ?? [visitors]],
                Percentile = split is null ? allocation.Percentile : [],
            },
        };
    }
}
