namespace Quicksilver.FeatureManagement;

/// <summary>The time windows of a flag, by which it changes in all regions at once, whatever a rollout has tested.</summary>
internal static class FlagSchedule
{
    /// <summary>True if the flag is on, and has windows that were not in effect before.</summary>
    /// <param name="before">Null for a new flag.</param>
    public static bool IsNew(Flag flag, Flag? before) => WindowsOf(flag).Except(WindowsOf(before)).Any();

    /// <summary>When a window next changes who has the flag; null if none will.</summary>
    public static DateTimeOffset? NextChange(Flag flag, DateTimeOffset now) =>
        flag.IsEnabled && FlagDescription.Changes(flag.Rules!, now) is [var next, ..] ? next.At : null;

    private static IEnumerable<string> WindowsOf(Flag? flag) => flag is { IsEnabled: true, Document: { } document }
        ? document.FiltersOf(FilterKind.TimeWindow).Select(window => $"{window["parameters"]?.ToJsonString()}")
        : [];
}
