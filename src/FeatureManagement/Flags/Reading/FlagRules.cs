using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>One filter of a flag.</summary>
/// <param name="Settings">For a built-in filter, its bound parameters: an <see cref="AudienceRule"/> or the settings of the library.</param>
internal sealed record FlagFilter(string Name, FilterKind Kind, IConfiguration Parameters, object? Settings);

/// <summary>
/// Who has a flag while it is on. Invariant: the library evaluates these rules without an exception, given the custom filters.
/// </summary>
internal sealed class FlagRules
{
    /// <summary>With a longer one, the next occurrence can be beyond the last year that .NET has.</summary>
    private const int MaxRecurrenceInterval = 100_000;

    private static readonly IConfigurationSection NoConfiguration = new ConfigurationBuilder().Build().GetSection("none");

    private FlagRules(FeatureDefinition definition, FlagFilter[] filters, bool variantsNeedUser) =>
        (Definition, Filters, VariantsNeedUser) = (definition, filters, variantsNeedUser);

    /// <summary>For the library. Its targeting filters are replaced by <see cref="AudienceFilter"/>.</summary>
    public FeatureDefinition Definition { get; }

    public IReadOnlyList<FlagFilter> Filters { get; }

    public IEnumerable<FlagFilter> CustomFilters => Filters.Where(filter => filter.Kind == FilterKind.Custom);

    public bool VariantsNeedUser { get; }

    /// <summary>The groups that are segments.</summary>
    public string[] Segments { get; private init; } = [];

    /// <summary>Those of <see cref="Segments"/> whose members get a variant.</summary>
    public string[] VariantSegments { get; private init; } = [];

    /// <summary>Null unless an attribute divides the callers among the variants.</summary>
    public VariantSplit? Split { get; private init; }

    /// <summary>The attributes by which it draws callers, apart from the user.</summary>
    public string[] DrawnBy { get; private init; } = [];

    public IEnumerable<AudienceRule> Audiences => Filters.Select(filter => filter.Settings).OfType<AudienceRule>();

    /// <summary>Whether users can get different results.</summary>
    public bool NeedsUser => VariantsNeedUser || Filters.Any(filter => filter.Settings is AudienceRule { NeedsUser: true });

    public bool HashesName =>
        Filters.Any(filter => filter.Settings is AudienceRule { HasPartialShare: true } rule && rule.Seed == Definition.Name)
        || ((VariantsNeedUser || Split is not null) && Definition.Allocation is { Seed: null } allocation && allocation.Percentile.Any());

    public string? MisspeltFilter => CustomFilters
        .Where(filter => FilterNames.FindMeant(filter.Name) is not null)
        .Select(filter => FilterNames.Unknown(filter.Name))
        .FirstOrDefault();

    /// <summary>Throws <see cref="InvalidFlagException"/>.</summary>
    /// <param name="isInApplication">Only there are the configuration of filters and variants, and the telemetry, of any use.</param>
    public static FlagRules Read(string name, FlagDocument document, bool isInApplication)
    {
        if (document.Json.ContainsKey(FlagDocument.InvalidTextField))
        {
            throw new InvalidFlagException(
                $"its definition was not valid JSON, and is kept in the field '{FlagDocument.InvalidTextField}'");
        }

        FlagExtension.Check(document);
        var (percentBy, splitBy) = FlagExtension.Of(document) ?? new();
        var definition = DefinitionParser.ParseEnabled(name, document);
        var seed = document.Json.Text(FlagDocument.SeedField) is { Length: > 0 } given ? given : name;
        FlagFilter[] filters = [.. definition.EnabledFor.Select(filter => Bind(filter, seed, percentBy))];
        if (!isInApplication)
        {
            // One reference would keep the whole configuration, which takes many times the memory of the text.
            filters = Array.ConvertAll(filters, filter => filter with { Parameters = NoConfiguration });
            definition.Variants.ToList().ForEach(variant => variant.ConfigurationValue = NoConfiguration);
            definition.Telemetry = null;
        }

        var forLibrary = filters.Select(ForLibrary).ToList();
        var variantsNeedUser = false;
        VariantSplit? split = null;
        if (definition.Allocation is { } allocation && definition.Variants.Any())
        {
            // The library throws for an empty seed.
            allocation.Seed = allocation.Seed is { Length: > 0 } own ? own : seed == name ? null : $"allocation\n{seed}";
            var draws = CheckAllocation(allocation);
            split = draws && splitBy is not (null or CallerAttributes.User) ? new(name, splitBy, allocation) : null;
            variantsNeedUser = (draws && split is null)
                || allocation.User.Any(one => one.Users.Any()) || allocation.Group.Any(one => !one.Groups.All(Segment.IsName));
        }

        if ((variantsNeedUser || split is not null) && forLibrary.Count > 0)
        {
            // This filter never changes the result. It lets the package notice an evaluation without a user, or without the attribute.
            var neutral = AudienceRule.Constant(definition.RequirementType == RequirementType.All, seed)
                with { NeedsUser = variantsNeedUser, By = split?.Attribute };
            forLibrary.Insert(0, new() { Name = AudienceFilter.Alias, ParametersObject = neutral });
        }

        definition.EnabledFor = forLibrary;
        var ofVariants = definition.Allocation?.Group.SelectMany(one => one.Groups) ?? [];
        var groups = filters.Select(filter => (filter.Settings as AudienceRule)?.ForUsers.Audience)
            .SelectMany(audience => (audience?.Groups?.Select(group => group.Name) ?? []).Concat(audience?.Exclusion?.Groups ?? []))
            .Concat(ofVariants);
        var drawnBy = filters.Select(filter => (filter.Settings as AudienceRule)?.By).Append(split?.Attribute)
            .OfType<string>().Except([CallerAttributes.User]);
        return groups.Where(Segment.IsName).Distinct().ToArray() is { Length: <= Segment.MaxOfFlag } segments
            ? new(definition, filters, variantsNeedUser)
            {
                Segments = segments, VariantSegments = [.. segments.Intersect(ofVariants)], Split = split, DrawnBy = [.. drawnBy],
            }
            : throw new InvalidFlagException($"it names more than {Segment.MaxOfFlag} segments");
    }

    /// <summary>Returns whether the variant depends on a draw.</summary>
    private static bool CheckAllocation(Allocation allocation)
    {
        if (allocation.Percentile.Any(range => !(range.From >= 0 && range.From <= range.To && range.To <= 100)))
        {
            throw new InvalidFlagException("a percentile of a variant must go from a lower to a higher number, between 0 and 100");
        }

        var ranges = allocation.Percentile.Where(range => range.From < range.To).ToList();
        if (ranges is [{ From: 0, To: 100, Variant.Length: > 0 } all, ..])
        {
            // The library skips percentiles if there is no user, but 100 % is everybody.
            allocation.DefaultWhenEnabled = all.Variant;
            ranges.Clear();
        }

        return ranges.Count > 0;
    }

    private static FlagFilter Bind(FeatureFilterConfiguration filter, string seed, string? by)
    {
        var kind = FilterNames.KindOf(filter.Name);
        var invalid = $"the parameters of the filter '{filter.Name}' are invalid";
        try
        {
            return new(filter.Name, kind, filter.Parameters, kind switch
            {
                FilterKind.Targeting => AudienceRule.Read(filter.Parameters, seed, by),
                FilterKind.TimeWindow => BindWindow(filter.Parameters),
                FilterKind.Percentage => new PercentageFilter().BindParameters(filter.Parameters),
                _ => null,
            });
        }
        catch (Exception e) when (DefinitionParser.IsOfDefinition(e))
        {
            var cause = e.Message.Replace("feature_management:feature_flags:0:", "", StringComparison.Ordinal).TrimEnd('.');
            throw new InvalidFlagException($"{invalid}: {cause}", invalid);
        }
    }

    private static TimeWindowFilterSettings BindWindow(IConfiguration parameters)
    {
        var window = (TimeWindowFilterSettings)new TimeWindowFilter().BindParameters(parameters);
        return window.Recurrence is { } recurrence && (recurrence.Pattern.Interval > MaxRecurrenceInterval || window.Start?.Year < 2)
            ? throw new InvalidFlagException(
                $"a recurrence must start after the year 1, with an interval of at most {MaxRecurrenceInterval}")
            : window;
    }

    private static FeatureFilterConfiguration ForLibrary(FlagFilter filter) => new()
    {
        Name = filter.Kind switch
        {
            FilterKind.Targeting => AudienceFilter.Alias,
            FilterKind.TimeWindow or FilterKind.Percentage => FilterNames.Of(filter.Kind),
            _ => filter.Name,
        },
        Parameters = filter.Parameters,
        ParametersObject = filter.Settings,
    };
}
