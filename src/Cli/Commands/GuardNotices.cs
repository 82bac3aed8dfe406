using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Policies;

namespace Quicksilver.Cli.Commands;

/// <summary>Warnings about guards that protect less than their owner expects.</summary>
internal static class GuardNotices
{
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
