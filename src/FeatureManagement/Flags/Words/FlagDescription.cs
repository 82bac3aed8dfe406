using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Quicksilver.FeatureManagement;

/// <summary>Who has a flag, in sentences for a person who knows no JSON.</summary>
/// <param name="State"><c>on</c>, <c>off</c>, <c>invalid</c> or <c>segment</c>: the switch, whatever the filters select.</param>
/// <param name="Now">Who has it now.</param>
/// <param name="Later">The next changes by its schedule; for a flag that is off, who would have it.</param>
/// <param name="Variants">Who gets which variant; null without variants.</param>
internal sealed record FlagDescription(string State, string Now, IReadOnlyList<string> Later, string? Variants)
{
    private const int MaxChanges = 2;
    private const int MaxRecurrenceDays = 372;

    /// <summary>Later times stand for "never", and a recurrence could overflow there.</summary>
    private const int LastYear = 9_000;

    /// <summary>True if the flag is on for at least some callers now.</summary>
    public bool IsForSome { get; private init; }

    /// <summary>True if it is on for all callers now, and no variant can switch it off.</summary>
    public bool IsForAll { get; private init; }

    /// <summary>All sentences.</summary>
    public string Text => string.Join(' ', Later.Prepend(Now).Append(Variants).OfType<string>());

    /// <param name="zone">In which times are written.</param>
    public static FlagDescription Of(Flag flag, DateTimeOffset now, TimeZoneInfo zone)
    {
        if (flag.Problem is { } problem)
        {
            return new("invalid", $"Invalid: {problem}.", [], null);
        }

        if (flag.Segment is { } segment)
        {
            string[] origin =
                Dialect.Of(flag.Document!.Json) is { } dialect ? [$"It reads lists and types as {dialect.Product} does."] : [];
            return new("segment", $"Callers are in it if {segment.Text}.", origin, null);
        }

        if (flag.Rules is not { } rules)
        {
            return new("off", Sentence(FlagWords.Nobody), [], null);
        }

        var who = Who(rules, now);
        var changes = Changes(rules, now);
        string[] later = [.. changes.Select(change => $"From {FlagWords.Time(change.At, zone)}: {Clause(change.Who)}.")];
        var variants = FlagWords.Variants(rules, isForAll: flag.IsEnabled && who == FlagWords.Everybody);
        if (flag.IsEnabled)
        {
            var isOverridden = rules.Definition.Variants.Any(variant => variant.StatusOverride != StatusOverride.None);
            return new("on", Sentence(who, isOverridden ? ", unless a variant decides otherwise" : ""), later, variants)
            {
                IsForSome = who != FlagWords.Nobody, IsForAll = who == FlagWords.Everybody && !isOverridden,
            };
        }

        var isPlain = who == FlagWords.Everybody && later.Length == 0;
        string[] whenOn = isPlain ? [] : [string.Join(' ', later.Prepend($"If it is switched on: {Clause(who)}."))];
        return new("off", Sentence(FlagWords.Nobody), whenOn, variants);
    }

    private static string Clause(string who) => who == FlagWords.Nobody ? "off for everybody" : $"on for {who}";

    private static string Sentence(string who, string rest = "") => $"O{Clause(who)[1..]}{rest}.";

    private static string Who(FlagRules rules, DateTimeOffset at)
    {
        var requiresAll = rules.Definition.RequirementType == RequirementType.All;
        var (neutral, deciding) = requiresAll ? (FlagWords.Everybody, FlagWords.Nobody) : (FlagWords.Nobody, FlagWords.Everybody);
        var parts = rules.Filters.Select(filter => Who(filter, at)).Where(part => part != neutral).ToList();
        if (parts.Count == 0)
        {
            return rules.Filters.Count == 0 ? FlagWords.Nobody : neutral;
        }

        if (parts.Contains(deciding))
        {
            return deciding;
        }

        // All targeting filters draw the same users, so their shares neither add up nor multiply.
        return rules.Audiences.Count(rule => rule.HasPartialShare) > 1
            ? $"the users whom {(requiresAll ? "all" : "any")} of its {rules.Filters.Count} filters select"
            : string.Join(requiresAll ? "; but of these only for " : "; and also for ", parts);
    }

    private static string Who(FlagFilter filter, DateTimeOffset at) => filter.Settings switch
    {
        AudienceRule rule => FlagWords.Audience(rule),
        TimeWindowFilterSettings window => IsOpen(window, at) ? FlagWords.Everybody : FlagWords.Nobody,
        PercentageFilterSettings { Value: >= 100 } => FlagWords.Everybody,
        PercentageFilterSettings { Value: <= 0 } => FlagWords.Nobody,
        PercentageFilterSettings random => $"a random {FlagWords.Number(random.Value)} % of the evaluations",
        _ => filter.Kind == FilterKind.AlwaysOn ? FlagWords.Everybody : $"those whom the application's filter {filter.Name} selects",
    };

    /// <summary>The library's filter completes at once.</summary>
    private static bool IsOpen(TimeWindowFilterSettings window, DateTimeOffset at) =>
        new TimeWindowFilter { SystemClock = new FixedTime(at) }.EvaluateAsync(new() { Settings = window }).GetAwaiter().GetResult();

    public static List<(DateTimeOffset At, string Who)> Changes(FlagRules rules, DateTimeOffset now)
    {
        var who = Who(rules, now);
        var windows = rules.Filters.Select(filter => filter.Settings).OfType<TimeWindowFilterSettings>();
        var bounds = windows.SelectMany(window => new[] { window.Start, window.End }
            .OfType<DateTimeOffset>()
            .SelectMany(bound => window.Recurrence is null ? [bound] : Daily(bound, now)));
        var changes = new List<(DateTimeOffset, string)>();
        foreach (var at in bounds.Where(bound => bound > now && bound.Year <= LastYear).Distinct().Order().Take(2 * MaxRecurrenceDays))
        {
            if (changes.Count < MaxChanges && Who(rules, at) is var next && next != who)
            {
                changes.Add((at, who = next));
            }
        }

        return changes;
    }

    /// <summary>A window repeats after whole days, so it can open or close only at the time of day of its first start and end.</summary>
    private static IEnumerable<DateTimeOffset> Daily(DateTimeOffset first, DateTimeOffset now) => first.Year > LastYear
        ? [first]
        : Enumerable.Range(Math.Max(0, (now - first).Days), MaxRecurrenceDays).Select(day => first.AddDays(day));
}
