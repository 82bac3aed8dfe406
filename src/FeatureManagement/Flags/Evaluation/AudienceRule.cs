using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>The parameters of a targeting filter.</summary>
/// <param name="Seed">What is hashed with the user for a percentage.</param>
/// <param name="NeedsUser">Whether users can get different results.</param>
internal sealed record AudienceRule(TargetingFilterSettings ForUsers, string Seed, bool NeedsUser)
{
    /// <summary>
    /// For an evaluation without a user: only percentages of 100 count. The library would hash an empty name, and so select all such
    /// callers or none, depending on the name of the flag.
    /// </summary>
    public TargetingFilterSettings WithoutUser { get; } = new()
    {
        Audience = new()
        {
            DefaultRolloutPercentage = ForUsers.Audience.DefaultRolloutPercentage == 100 ? 100 : 0,
            Groups = ForUsers.Audience.Groups?.DistinctBy(group => group.Name).Where(group => group.RolloutPercentage == 100).ToList(),
            Exclusion = ForUsers.Audience.Exclusion,
        },
    };

    public bool HasPartialShare => SharesOf(ForUsers.Audience).Any(share => share is > 0 and < 100);

    /// <summary>The attribute whose one draw counts for all shares. Null if the library draws users, once for each group.</summary>
    public string? By { get; init; }

    /// <summary>The segments that it targets or excludes.</summary>
    public HashSet<string> Segments { get; } = new(
        (ForUsers.Audience.Groups ?? []).Select(group => group.Name).Concat(ForUsers.Audience.Exclusion?.Groups ?? [])
            .Where(Segment.IsName),
        FlagNames.Comparer);

    public string[] ExcludedSegments { get; } = [.. (ForUsers.Audience.Exclusion?.Groups ?? []).Where(Segment.IsName)];

    /// <summary>
    /// The percentage that it selects of the callers who are in this group alone. They also take part in the draw of all.
    /// </summary>
    public double ShareOf(GroupRollout group)
    {
        var (own, all) = (group.RolloutPercentage, ForUsers.Audience.DefaultRolloutPercentage);
        return By is null ? own + ((100 - own) * all / 100) : Math.Max(own, all);
    }

    /// <summary>The audience for a caller with this value of <see cref="By"/>, in which each share is 0 or 100.</summary>
    public TargetingFilterSettings DrawnFor(string? unit)
    {
        double? percentile = string.IsNullOrEmpty(unit) ? null : Draws.PercentileOf(unit, Seed);
        double Drawn(double share) => share == 100 || percentile < share ? 100 : 0;
        var audience = ForUsers.Audience;
        return new()
        {
            Audience = new()
            {
                Users = audience.Users, Exclusion = audience.Exclusion, DefaultRolloutPercentage = Drawn(audience.DefaultRolloutPercentage),
                Groups = audience.Groups?.ConvertAll(
                    group => new GroupRollout { Name = group.Name, RolloutPercentage = Drawn(group.RolloutPercentage) }),
            },
        };
    }

    public static AudienceRule Constant(bool result, string seed) =>
        new(new() { Audience = new() { DefaultRolloutPercentage = result ? 100 : 0 } }, seed, NeedsUser: true);

    /// <summary>Throws <see cref="InvalidFlagException"/>, or what the binder throws.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "ReflectedMembers keeps the settings.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The settings have only lists of reference types.")]
    public static AudienceRule Read(IConfiguration parameters, string seed, string? by)
    {
        var settings = parameters.Get<TargetingFilterSettings>();
        var audience = settings?.Audience ?? throw new InvalidFlagException("its targeting filter has no Audience in its parameters");
        var groups = audience.Groups ?? [];
        if (groups.Exists(group => group?.Name is null))
        {
            throw new InvalidFlagException("a group of its targeting filter has no Name");
        }

        if (SharesOf(audience).Any(share => share is not (>= 0 and <= 100)))
        {
            throw new InvalidFlagException("a percentage of its targeting filter is not between 0 and 100");
        }

        var share = audience.DefaultRolloutPercentage;
        var draws = share < 100 && SharesOf(audience).Any(one => one is > 0 and < 100);
        var namesUsers = audience.Users?.Count > 0 || groups.Exists(group => group.RolloutPercentage > 0 && !Segment.IsName(group.Name));
        var excludesUsers = audience.Exclusion?.Users?.Count > 0 || audience.Exclusion?.Groups?.TrueForAll(Segment.IsName) == false;
        var needsUser = (draws && by is null or CallerAttributes.User) || (share < 100 && namesUsers) || (share > 0 && excludesUsers);
        return new(settings, seed, needsUser) { By = draws ? by : null };
    }

    private static IEnumerable<double> SharesOf(Audience audience) =>
        (audience.Groups ?? []).Select(group => group.RolloutPercentage).Append(audience.DefaultRolloutPercentage);
}
