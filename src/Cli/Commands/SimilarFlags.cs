using System.Text;
using Quicksilver.Api;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Client;
using Quicksilver.Flags;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Finds the other flags that a user may mean by a name, so that an edit that misses them does not succeed.</summary>
internal sealed class SimilarFlags(Invocation run, WriteTarget target, string name)
{
    /// <summary>How many keys are searched.</summary>
    private const int MaxComparedNames = 50_000;

    /// <summary>How many flags with a similar name are read, and how many of them a question names.</summary>
    private const int MaxRead = 100, MaxNamed = 5;

    public static string Question(IEnumerable<string> names) =>
        $"Did you mean {string.Join(" or ", names.Take(MaxNamed).Select(other => $"'{other}'"))}?";

    /// <summary>The keys of the whole keyspace, or of the flag's folder if the caller may read no more.</summary>
    public static async Task<List<string>> ListNamesAsync(IKeyspace keyspace, string flag, CancellationToken cancellation)
    {
        foreach (var folder in SegmentReader.PrefixesAbove(flag))
        {
            try
            {
                var rows = keyspace.ScanKeysAsync(new() { Prefix = Encoding.UTF8.GetBytes(folder), PageSize = Limits.MaxScanRows }, cancellation);
                return await rows.Take(MaxComparedNames).Select(row => row.Key.ToString()).ToListAsync(cancellation);
            }
            catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.AccessDenied or QuicksilverErrorCode.KeyspaceNotFound)
            {
                // A folder further down may be the caller's.
            }
        }

        return [];
    }

    /// <summary>Why a flag of this name must not be created; null if it may.</summary>
    /// <param name="isSwitchOff">A kill switch that misses is an outage, so any similar flag that is on counts.</param>
    public async Task<string?> FindObjectionAsync(bool isSwitchOff)
    {
        List<string> meant = [];

        // The rings can still have a flag that writers have deleted.
        var staged = RolloutNames.AsNext(target.Keyspace.Name.Value);
        foreach (var copy in staged is null ? [target.Keyspace] : new[] { target.Keyspace, run.Client.Keyspace(RolloutNames.Stable(staged)) })
        {
            var names = (await ListNamesAsync(copy, name, run.Cancellation)).FindAll(other => Segment.IsName(other) == Segment.IsName(name));
            if (names.Contains(name, FlagNames.Comparer))
            {
                return null;
            }

            meant.AddRange(isSwitchOff
                ? await ReadAsync(copy, FlagNames.Near(name, names, MaxRead), flag => flag.IsEnabled)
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
            var served = run.Client.Keyspace(target.Served);
            var names = await ListNamesAsync(served, key, run.Cancellation);
            others = await ReadAsync(
                served, names.Where(other => other != key && (IsOverride(other) || FlagNames.Comparer.Equals(other, key))), flag => flag.IsEnabled);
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

    private bool IsOverride(string other) => other.EndsWith($"/{name}", StringComparison.OrdinalIgnoreCase);

    private string SwitchOff(string flag) =>
        $"qs flag off {target.PushedTo ?? target.Keyspace.Name.Value} {Shell.Word(flag)}{(target.PushedTo is null ? "" : " --now")}";

    private async Task<List<string>> ReadAsync(IKeyspace copy, IEnumerable<string> names, Func<Flag, bool> counts)
    {
        Key[] keys = [.. names.Take(MaxRead).Select(other => Key.From(other))];
        var entries = keys is [] ? [] : await copy.GetManyAsync(keys, new ReadOptions { WithLargeValues = false }, run.Cancellation);
        return [.. keys.Zip(entries).Where(row => row.Second is not null && counts(new StoredFlag(new Row(row.First, row.Second)).Read()))
            .Select(row => row.First.ToString())];
    }
}
