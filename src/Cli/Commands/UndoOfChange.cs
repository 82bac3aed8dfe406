using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using static Quicksilver.Cli.Wording.English;

namespace Quicksilver.Cli.Commands;

/// <summary>The plan of <c>qs undo --change</c>: one transaction or import, without the keys that other writes have changed too.</summary>
internal static class UndoOfChange
{
    private const int MaxNamedKeys = 10;

    public static async Task<UndoPlan> PlanAsync(Invocation run, KeyspaceHistory history, UndoScope scope, Revision revision)
    {
        var name = history.Name.Value;
        if ((await StagedPast.FindAsync(run.Client, name, run.Cancellation))?.Name == name)
        {
            var keys = scope.Text == "" ? "" : $" {scope.Words}";
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"Keyspace '{name}' is staged. Run: qs undo {RolloutNames.Next(name)}{keys} --change {revision}");
        }

        // From here on the session includes all committed writes, so a node that lags cannot hide the last batches.
        await run.Client.Catalog.FindAsync(name, ReadOptions.Linearizable, run.Cancellation);
        if (run.Client.Session?.Position.Revision is { } last && last < revision)
        {
            throw new QuicksilverException(QuicksilverErrorCode.NotYet, $"There is no revision {revision} yet: the last one is {last}.");
        }

        var change = await LoggedChange.ReadAsync(run.Client.Catalog, history, revision, UndoPlanner.MaxPlannedKeys, run.Cancellation);
        var (whole, contested, seesPushes, staged) = await new ChangePlanner(run.Client, history, run.Cancellation)
            .RunAsync(change, [scope.Start], UndoPlanner.MaxPlannedKeys);
        var steps = whole.Steps.Where(step => scope.Has(step.Key)).ToLookup(step => contested.ContainsKey(step.Key));
        var plan = whole with { Steps = [.. steps[false]], Lost = [.. whole.Lost.Where(scope.Has)] };
        if (!seesPushes && plan.Steps.Count > 0)
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.AccessDenied,
                $"Your rights do not show the kill switches of '{staged?.Name}', so the undo could revert one. Nothing was changed. "
                + $"Use credentials that also have --read {RolloutNames.Keyspace}, or check the keys in the audit of the dashboard.");
        }

        if (staged is not null && await new UnservedValues(run.Client, staged, run.Cancellation).FindAsync(plan) is [var key, ..])
        {
            throw new QuicksilverException(
                QuicksilverErrorCode.GuardRefused,
                $"'{key}' would get an earlier value that may not have passed all rings. Nothing was changed. Confirm that in the "
                + "audit of the dashboard, or use --to, which restores only values that the stable copy has served.");
        }

        var (first, newest) = (change.Entries[^1], change.Entries[0]);
        var revisions = change.Entries.Count == 1 ? $"revision {first.Revision}" : $"revisions {first.Revision} to {newest.Revision}";
        var by = first.Principal is { } writer ? $" by {Author.Shown(writer)}" : "";
        await run.Errors.WriteLineAsync(
            $"qs: The change has {Count(change.Entries.Sum(entry => entry.ChangeCount), "write")}{by}, at {revisions}.");
        WarnOfContested(run, [.. steps[true].Select(step => step.Key)]);
        return plan;
    }

    private static void WarnOfContested(Invocation run, List<Key> keys)
    {
        if (keys.Count > 0)
        {
            var names = string.Join(", ", keys.Take(MaxNamedKeys).Select(key => $"'{Terminal.Line($"{key}")}'"));
            run.Warn($"{Count(keys.Count, "key is", "keys are")} not undone, because of other writes since the change started: {names}"
                + $"{(keys.Count > MaxNamedKeys ? ", ..." : ".")} To revert those writes too, use --to.");
        }
    }
}
