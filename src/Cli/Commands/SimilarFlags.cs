using Quicksilver.Api;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Finds the other flags that a user may mean by a name, so that an edit that misses them does not succeed.</summary>
internal sealed class SimilarFlags(Invocation run, WriteTarget target, string name)
{
    /// <summary>How many flags a question names.</summary>
    private const int MaxNamed = 5;

    public static string Question(IEnumerable<string> names) =>
        $"Did you mean {string.Join(" or ", names.Take(MaxNamed).Select(other => $"'{other}'"))}?";

    /// <summary>Why a flag of this name must not be created; null if it may.</summary>
    /// <param name="isSwitchOff">A kill switch that misses is an outage, so any similar flag that is on counts.</param>
    public async Task<string?> FindObjectionAsync(bool isSwitchOff)
    {
        List<string> meant = [];

        // The rings can still have a flag that writers have deleted.
        var staged = RolloutNames.AsNext(target.Keyspace.Name.Value);
        foreach (var copy in staged is null ? [target.Keyspace] : new[] { target.Keyspace, run.Client.Keyspace(RolloutNames.Stable(staged)) })
        {
            var names = (await FlagSearch.ListNamesAsync(copy, name, run.Cancellation))
                .FindAll(other => Segment.IsName(other) == Segment.IsName(name));
            if (names.Contains(name, FlagNames.Comparer))
            {
                return null;
            }

            meant.AddRange(isSwitchOff
                ? await ReadAsync(copy, FlagNames.Near(name, names, FlagSearch.MaxRead), flag => flag.IsEnabled)
                : await ReadAsync(copy, names.Where(other => IsOverride(other) || FlagNames.IsSlip(name, other)), flag => flag.Problem is null));
        }

        return meant is not [var nearest, ..] ? null
            : $"The {(Segment.IsName(name) ? "segment" : "flag")} '{name}' does not exist. Nothing was changed. {Question(meant.Distinct())} "
                + $"To create '{name}', add --exact.{(isSwitchOff ? $" To turn '{nearest}' off, run: {SwitchOff(nearest)}" : "")}";
    }

    /// <summary>After a flag was turned off: names the flags that applications get in its place, and that are on. False for none.</summary>
    /// <param name="key">Of the flag that was turned off.</param>
    public async Task<bool> ReportStillOnAsync(string key)
    {
        List<string> others;
        try
        {
            others = await FlagSearch.FindStillOnAsync(run.Client.Keyspace(target.Served), key, run.Cancellation);
        }
        catch (QuicksilverException e)
        {
            run.Errors.WriteLine($"qs: '{key}' is off, but the search for flags that override it has failed: {e.Message}");
            return true;
        }

        others.ForEach(other => run.Errors.WriteLine(
            $"qs: '{other}' is still on, and applications can read it as '{key}'. If that is meant, add --exact. "
            + $"To turn it off too, run: {SwitchOff(other)}"));
        return others.Count > 0;
    }

    private bool IsOverride(string other) => FlagSearch.Overrides(other, name);

    private string SwitchOff(string flag) =>
        $"qs flag off {target.PushedTo ?? target.Keyspace.Name.Value} {Shell.Word(flag)}{(target.PushedTo is null ? "" : " --now")}";

    private Task<List<string>> ReadAsync(IKeyspace copy, IEnumerable<string> names, Func<Flag, bool> counts) =>
        FlagSearch.FilterAsync(copy, names, counts, run.Cancellation);
}
