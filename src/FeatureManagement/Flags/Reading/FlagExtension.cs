using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Marks a flag that Microsoft's library alone would give to the wrong callers, and names the attributes by which it draws. It is stored
/// as a required filter of 0 %, which our readers skip. So other readers find a valid flag that is off (design/flags.md).
/// </summary>
/// <param name="PercentBy">The attribute that the percentages of the targeting filters hash; null for the library's draws.</param>
/// <param name="SplitBy">The attribute that the percentiles of the variants hash; null for the user.</param>
internal sealed record FlagExtension(string? PercentBy = null, string? SplitBy = null)
{
    public const string Parameter = "Quicksilver";

    public static bool IsFilter(JsonNode? filter) =>
        filter.Field("parameters").Field(Parameter) is not null && FilterNames.KindOf(filter.Text("name") ?? "") == FilterKind.Percentage;

    /// <summary>Null for a flag without the filter.</summary>
    public static FlagExtension? Of(FlagDocument flag) => FiltersOf(flag).FirstOrDefault()?["parameters"].Field(Parameter) is { } fields
        ? new(OrNull(fields.Text(nameof(PercentBy))), OrNull(fields.Text(nameof(SplitBy))))
        : null;

    /// <summary>Throws <see cref="InvalidFlagException"/> if the filter has a mistake, or would not stop other readers.</summary>
    public static void Check(FlagDocument flag)
    {
        string[] known = [nameof(PercentBy), nameof(SplitBy)];
        foreach (var parameters in FiltersOf(flag).Select(filter => filter["parameters"]))
        {
            if (parameters.Field(Parameter) is not JsonObject fields
                || fields.Any(field => !known.Contains(field.Key, FlagNames.Comparer) || field.Value is JsonObject or JsonArray))
            {
                throw new InvalidFlagException($"the parameter '{Parameter}' must be an object with only the texts PercentBy and SplitBy");
            }

            if (parameters.Text("Value") != "0" || !flag.RequiresAll)
            {
                throw new InvalidFlagException(
                    "a draw by an attribute or an excluded segment needs conditions.requirement_type All, "
                    + $"and Value 0 beside '{Parameter}'");
            }
        }
    }

    public static IEnumerable<string> ExcludedSegmentsOf(FlagDocument flag) => flag.FiltersOf(FilterKind.Targeting)
        .SelectMany(filter => filter["parameters"].Field("Audience").Field("Exclusion").Texts("Groups")).Where(Segment.IsName);

    public static IEnumerable<JsonObject> FiltersOf(FlagDocument flag) => flag.Json["conditions"].Objects("client_filters").Where(IsFilter);

    /// <summary>Stores it, or removes the filter if the flag does not need it. Throws as <see cref="FlagEdit.Apply"/>.</summary>
    public void WriteTo(FlagDocument flag)
    {
        (flag.Json["conditions"].Field("client_filters") as JsonArray)?.RemoveAll(IsFilter);
        if (this is (null, null) && !ExcludedSegmentsOf(flag).Any())
        {
            return;
        }

        FilterEdits.ThrowIfNoFurtherCondition(flag);
        var fields = new JsonObject(FlagDocument.Names);
        fields.Set(nameof(PercentBy), PercentBy);
        fields.Set(nameof(SplitBy), SplitBy);
        FilterEdits.SetRequirement(flag, requiresAll: true);
        flag.Json.Child("conditions").List("client_filters").Add((JsonNode)new JsonObject(FlagDocument.Names)
        {
            ["name"] = FilterNames.Of(FilterKind.Percentage),
            ["parameters"] = new JsonObject(FlagDocument.Names) { ["Value"] = 0, [Parameter] = fields },
        });
    }

    private static string? OrNull(string? text) => string.IsNullOrEmpty(text) ? null : text;
}
