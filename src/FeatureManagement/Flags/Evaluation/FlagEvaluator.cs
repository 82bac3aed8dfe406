using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>Evaluates a flag outside of an application, with the library and the filters that the package registers.</summary>
internal static class FlagEvaluator
{
    private static readonly AsyncLocal<Evaluation> Current = new();
    private static readonly AudienceFilter Audience = new(new(), lacksUser: null)
    {
        IsUnusable = segment => Current.Value!.Segments?.GetValueOrDefault(segment)?.Segment is null,
    };

    /// <summary>One for all flags: each manager binds its filters by reflection.</summary>
    private static readonly FeatureManager Manager = new(new CurrentFlag())
    {
        FeatureFilters =
        [
            Audience, new AmbientAudienceFilter(Audience, accessor: null),
            new TimeWindowFilter { SystemClock = new CurrentTime() }, new PercentageFilter(),
        ],
        SessionManagers = [new CurrentFlag()],
    };

    /// <param name="segments">As <see cref="SegmentedFlag.Segments"/>; null for none.</param>
    public static async ValueTask<FlagResult> EvaluateAsync(
        Flag flag, string? user, IReadOnlyList<string> groups, TimeProvider time, IReadOnlyDictionary<string, Flag>? segments = null)
    {
        if (flag.Definition is not { } definition)
        {
            return new(flag.Name) { Problem = flag.Problem };
        }

        var rules = flag.IsEnabled ? flag.Rules : null;
        if (rules?.CustomFilters.FirstOrDefault() is { } custom)
        {
            return new(flag.Name) { Problem = FilterNames.Unknown(custom.Name) };
        }

        var hasUser = !string.IsNullOrEmpty(user);
        var evaluation = Current.Value = new(definition, time, segments);
        Variant? variant;
        try
        {
            variant = hasUser || groups.Count > 0
                ? await Manager.GetVariantAsync(flag.Name, new TargetingContext { UserId = user, Groups = groups }).ConfigureAwait(false)
                : await Manager.GetVariantAsync(flag.Name).ConfigureAwait(false);
        }
        catch (Exception e) when (DefinitionParser.IsOfDefinition(e))
        {
            // What the checks have missed must still fail this flag alone.
            return new(flag.Name) { Problem = e.Message.TrimEnd('.') };
        }

        return new(flag.Name)
        {
            IsEnabled = evaluation.IsEnabled,
            Reason = ReasonOf(rules),
            HasVariants = definition.Variants.Any(),
            IsBoolean = flag.IsBoolean,
            Variant = variant?.Name,
            Value = variant is null ? null : ValueOf(flag.Document!, variant.Name),
            NeedsUser = !hasUser && rules?.NeedsUser == true,
        };
    }

    /// <summary>From the stored JSON: the library turns <c>true</c> and <c>5</c> into text.</summary>
    private static byte[]? ValueOf(FlagDocument document, string variant) =>
        document.Variants.FirstOrDefault(one => one.Text("name") == variant).Field("configuration_value")?.ToUtf8();

    private static string ReasonOf(FlagRules? rules)
    {
        if (rules is null)
        {
            return "DISABLED";
        }

        var allocation = rules.Definition.Variants.Any() ? rules.Definition.Allocation : null;
        if (rules.Filters.Any(filter => filter.Kind != FilterKind.AlwaysOn)
            || allocation?.User.Any() == true || allocation?.Group.Any() == true)
        {
            return "TARGETING_MATCH";
        }

        return allocation?.Percentile.Any() == true ? "SPLIT" : "STATIC";
    }

    private sealed record Evaluation(FeatureDefinition Definition, TimeProvider Time, IReadOnlyDictionary<string, Flag>? Segments)
    {
        public bool IsEnabled { get; set; }
    }

    /// <summary>
    /// Supplies the definition, and receives the state from the evaluation that assigns the variant. A second evaluation could contradict
    /// it: <c>Microsoft.Percentage</c> is random.
    /// </summary>
    private sealed class CurrentFlag : IFeatureDefinitionProvider, ISessionManager
    {
        private static readonly Task<bool?> Unknown = Task.FromResult<bool?>(null);

        public Task<FeatureDefinition> GetFeatureDefinitionAsync(string featureName) => Task.FromResult(Current.Value!.Definition);

        public IAsyncEnumerable<FeatureDefinition> GetAllFeatureDefinitionsAsync() => throw new NotSupportedException();

        public Task<bool?> GetAsync(string featureName) => Unknown;

        public Task SetAsync(string featureName, bool enabled)
        {
            Current.Value!.IsEnabled = enabled;
            return Task.CompletedTask;
        }
    }

    private sealed class CurrentTime : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => Current.Value!.Time.GetUtcNow();
    }
}
