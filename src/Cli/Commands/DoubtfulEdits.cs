using Quicksilver.Core;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Cli.Commands;

/// <summary>Finds the edits of a stored flag that change more for its users than the command says.</summary>
internal static class DoubtfulEdits
{
    /// <summary>Sentences that say what would happen, and what to type. Null if the edit does only what it says.</summary>
    public static string? FindObjection(Flag before, FlagEdit edit, Flag after) => edit switch
    {
        FlagEdit.Target { How: FlagEdit.Targeting.Include }
            when before.IsEnabled && !before.Document!.FiltersOf(FilterKind.Targeting).Any() =>
            $"'{before.Name}' has no targeting yet, so this edit would turn it off for all other users. Nothing was changed. "
            + "To restrict the flag, add --exact.",

        FlagEdit.Percent { Share: > 0 } when before.Form?.Audience is { Percent: 0, Groups: var groups }
            && Array.Find(groups, group => group.Percent < 100) is { Name: var group } =>
            $"'{before.Name}' is rolled out to a share of '{group}', and this would be a share of all users. Nothing was changed. "
            + $"For all users, add --exact. For '{group}', use qs flag target with "
            + $"{(Segment.IsName(group) ? $"--segment {Shell.Word(Segment.ShortName(group))}" : $"--group {Shell.Word(group)}")} "
            + "and --percent.",

        FlagEdit.Variant when before is { IsEnabled: true, IsBoolean: true } && !after.IsBoolean =>
            $"'{before.Name}' would get the values of its variants, and applications that ask OpenFeature for true or false would get "
            + "their default. Nothing was changed. Use a new flag, or add --exact.",

        FlagEdit.Constrain { Constraints: var constraints } when !constraints.Any(one => one.OrMissing)
            && before.Form?.Constraints?.FirstOrDefault(one => one.OrMissing) is { } lenient =>
            $"Callers without the attribute '{lenient.ContextName}' would leave the segment '{before.Name}'. Nothing was changed. "
            + "To keep them, add --or-missing. To let them go, add --exact.",

        _ => null,
    };
}
