using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>The percentiles <c>[From, To)</c> of the users.</summary>
internal sealed record PercentRange(double From, double To);

internal sealed record GroupShare(string Name, double Percent);

/// <summary>The first targeting filter. A flag without one has 100 percent.</summary>
internal sealed record AudienceForm(double Percent, string[] Users, GroupShare[] Groups, string[] ExcludedUsers, string[] ExcludedGroups);

/// <param name="Value">JSON, or else text; null if the variant has none.</param>
internal sealed record VariantForm(string Name, string? Value, string[] Users, string[] Groups, PercentRange[] Ranges);

/// <summary>The fields of a flag that a person can edit without JSON. <see cref="FlagEdit.Form"/> writes them back.</summary>
/// <param name="Start">Of the first time window.</param>
/// <param name="RequiresAll">Whether all filters must match. Null for a flag with fewer than two.</param>
/// <param name="DefaultVariant">For those who have the flag and get no other variant.</param>
/// <param name="VariantWhenOff">For those who do not have the flag.</param>
internal sealed record FlagForm(
    bool Enabled, string? Description, AudienceForm Audience, DateTimeOffset? Start, DateTimeOffset? End, bool? RequiresAll,
    VariantForm[] Variants, string? DefaultVariant, string? VariantWhenOff)
{
    /// <summary>Whether the time window repeats, or is one of several. Then a form can only remove it. Not written back.</summary>
    public bool HasComplexSchedule { get; init; }

    /// <summary>Filters that the form does not show, and keeps. Not written back.</summary>
    public string[] OtherFilters { get; init; } = [];

    /// <summary>Whether .NET applications emit an event for each evaluation.</summary>
    public bool HasTelemetry { get; init; }

    /// <summary>The attribute by which percentages draw; empty for the user.</summary>
    public string PercentBy { get; init; } = "";

    /// <summary>The attribute by which the ranges of variants draw; empty for the user.</summary>
    public string SplitBy { get; init; } = "";

    /// <summary>Null unless it is the form of a segment, which has only these and a description.</summary>
    public Constraint[]? Constraints { get; init; }

    /// <summary>Also reads an invalid flag as far as it goes, so that a form can correct it.</summary>
    public static FlagForm Of(FlagDocument flag)
    {
        var targeting = flag.FiltersOf(FilterKind.Targeting).FirstOrDefault();
        var windows = flag.FiltersOf(FilterKind.TimeWindow).ToList();
        var window = windows.FirstOrDefault().Field("parameters");
        var allocation = flag.Json["allocation"];
        return new(
            bool.TryParse(flag.Json.Text("enabled"), out var isEnabled) && isEnabled,
            flag.Json.Text("description"),
            targeting is null ? new(100, [], [], [], []) : AudienceOf(targeting["parameters"].Field("Audience")),
            FlagTimes.Parse(window.Text("Start")),
            FlagTimes.Parse(window.Text("End")),
            flag.Filters.Count() > 1 ? flag.RequiresAll : null,
            [.. flag.Variants.DistinctBy(variant => variant.Text("name")).Select(variant => VariantOf(variant, allocation))],
            allocation.Text("default_when_enabled"),
            allocation.Text("default_when_disabled"))
        {
            HasTelemetry = bool.TryParse(flag.Json["telemetry"].Text("enabled"), out var hasTelemetry) && hasTelemetry,
            PercentBy = FlagExtension.Of(flag)?.PercentBy ?? "",
            SplitBy = FlagExtension.Of(flag)?.SplitBy ?? "",
            HasComplexSchedule = windows.Count > 1 || window.Field("Recurrence") is not null,
            OtherFilters = [.. flag.Filters.Except([targeting, windows.FirstOrDefault()]).Select(one => one.Text("name")!)],
        };
    }

    private static AudienceForm AudienceOf(JsonNode? audience) => new(
        audience.Number(FilterEdits.Rollout),
        audience.Texts("Users"),
        [.. audience.Objects("Groups").Select(group => new GroupShare(group.Text("Name") ?? "", group.Number("RolloutPercentage")))],
        audience.Field("Exclusion").Texts("Users"),
        audience.Field("Exclusion").Texts("Groups"));

    private static VariantForm VariantOf(JsonObject variant, JsonNode? allocation)
    {
        var name = variant.Text("name")!;
        IEnumerable<JsonObject> Own(string kind) => allocation.Objects(kind).Where(entry => entry.Text("variant") == name);
        return new(
            name,
            variant["configuration_value"] is { } value ? VariantEdits.TextOf(value) : null,
            [.. Own("user").SelectMany(entry => entry.Texts("users"))],
            [.. Own("group").SelectMany(entry => entry.Texts("groups"))],
            [.. Own("percentile").Select(range => new PercentRange(range.Number("from"), range.Number("to")))]);
    }
}
