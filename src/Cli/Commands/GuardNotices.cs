using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Cli.Commands;

/// <summary>Warnings about guards that protect less than their owner expects.</summary>
internal static class GuardNotices
{
    /// <summary>Names the guards that a keyspace has, and that a new rule lacks.</summary>
    public static async Task WarnOfDroppedAsync(Invocation run, KeyspaceName keyspace, GuardRule next)
    {
        if (await GuardReads.ReadRowAsync(run.Client, keyspace, run.IsOfPrincipal, run.Cancellation) is not { } row)
        {
            if (await run.Client.Catalog.FindAsync(GuardPolicy.Keyspace.Value, ReadOptions.Linearizable, run.Cancellation) is not null)
            {
                run.Warn($"this command replaces all guards of {keyspace}. "
                    + $"To see whether it drops any, you need the right --read {GuardPolicy.Keyspace}.");
            }

            return;
        }

        if (GuardRule.OfStored(row.Span) is not { } old)
        {
            return;
        }

        (bool IsDropped, string Option)[] guards =
        [
            (old.NotEmpty && !next.NotEmpty, "--not-empty"),
            (old.SizeChange is not null && next.SizeChange is null, $"--size-change {old.SizeChange}"),
            (old.Deletes is not null && next.Deletes is null, $"--deletes {old.Deletes}"),
            (old.DeletedPercent is not null && next.DeletedPercent is null, $"--deletes {old.DeletedPercent}%"),
            (old.Json && !next.Json && next.Schema is null, "--valid-json"),
            (old.Schema is not null && next.Schema is null, "--schema FILE"),
        ];
        if (guards.Where(guard => guard.IsDropped).Select(guard => guard.Option).ToList() is [_, ..] options)
        {
            run.Warn($"this command replaces all guards of {keyspace}. To keep those that it drops, add {string.Join(' ', options)}");
        }
    }

    /// <summary>For the end of an upgrade: the hub cannot tell that an import job is still old.</summary>
    public static async Task WarnOfOldJobsAsync(Invocation run)
    {
        try
        {
            var rules = run.Client.Keyspace(GuardPolicy.Keyspace.Value).ScanAsync(cancellation: run.Cancellation)
                .Select(row => GuardRule.OfStored(row.Entry.Value.Span));
            if (await rules.AnyAsync(rule => (rule?.Deletes ?? rule?.DeletedPercent) is not null, run.Cancellation))
            {
                run.Warn("upgrade 'qs' and the .NET client in your import jobs too. "
                    + "Before version 0.7, a job can exceed a guard on deletes, because it deletes in several transactions.");
            }
        }
        catch (QuicksilverException)
        {
            // The cluster has no guards, or the caller may not read them. The upgrade has succeeded in either case.
        }
    }
}
