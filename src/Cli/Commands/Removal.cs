using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Commands;

/// <summary>Removal of something by its name. A name that does not exist is an error: a script must not believe that it has revoked what it mistyped.</summary>
internal static class Removal
{
    /// <summary>Deletes a row of a system keyspace, and returns the exit code.</summary>
    /// <param name="missing">What to say if there is no such row.</param>
    /// <param name="removesAccess">True to name the nodes that may not enforce it yet.</param>
    public static async Task<int> RunAsync(
        Invocation run, KeyspaceName keyspace, string key, string done, string missing, bool removesAccess = false)
    {
        CommitResult result;
        try
        {
            result = await run.Client.Keyspace(keyspace.Value).DeleteAsync(key, new() { SkipUnchanged = true }, run.Cancellation);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            if (keyspace == AccessRows.Keyspace)
            {
                await Trust.HiddenRights.ThrowIfHiddenAsync(run);
            }

            return NotFound(run, run.IsOfPrincipal ? $"{missing} Or these credentials lack --write {keyspace}." : missing);
        }

        if (result.Status != CommitStatus.Unchanged)
        {
            return removesAccess ? await ReportAccessAsync(run, result, done) : run.Report(result, done);
        }

        if (run.Json)
        {
            run.Report(result, done);
        }

        return NotFound(run, missing);
    }

    /// <summary>Reports a committed removal of access, and the nodes that may not enforce it yet. Returns the exit code.</summary>
    public static async Task<int> ReportAccessAsync(Invocation run, CommitResult result, string done)
    {
        var code = run.Report(result, done);
        await RemovalReach.ReportAsync(run, result.Revision);
        return code;
    }

    public static int NotFound(Invocation run, string missing)
    {
        run.Errors.WriteLine($"qs: {missing}");
        return ExitCodes.NotFound;
    }
}
