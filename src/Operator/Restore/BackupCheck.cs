using System.Globalization;
using Quicksilver.Cli;
using Quicksilver.Cli.Blobs;
using Quicksilver.Cluster;

namespace Quicksilver.Operator;

/// <summary>What the first Job of a restore does, while the hub still runs.</summary>
internal static class BackupCheck
{
    private const int TimeoutSeconds = 60;

    /// <summary>Returns the exit code.</summary>
    /// <param name="newest">See <see cref="RestoreRules.NewestNodes"/>. The backup must have their writes.</param>
    /// <param name="clusters">See <see cref="RestoreRules.ClustersOfRegions"/>. If it is empty, any cluster is accepted.</param>
    public static async Task<int> RunAsync(
        string backup, string at, string newest, string[] clusters, Stream output, TextWriter errors, CancellationToken cancellation)
    {
        var code = await QsCommand.RunAsync(["backup", "verify", backup, "--at", at, "--timeout", $"{TimeoutSeconds}"], output, errors);
        if (code != ExitCodes.Ok)
        {
            return code;
        }

        var root = BackupPlaces.Of(backup, new(TimeSpan.FromSeconds(TimeoutSeconds), TimeProvider.System));
        var place = BackupHistories.Newest(root, cancellation);
        if (BackupEnd.Find(place, cancellation) is not { } end)
        {
            return ExitCodes.Ok;
        }

        foreach (var entry in newest.Split(','))
        {
            if (entry.Split('/') is [var cluster, var history, var revision] && cluster == end.Cluster.ToString()
                && end.FindLoss("A running node", history, new(long.Parse(revision, CultureInfo.InvariantCulture))) is { } loss)
            {
                await errors.WriteLineAsync($"{loss} Stop the writers and run the backup job first. "
                    + "To drop those writes, including revocations and kill switches, set restore.acceptLoss=true.", cancellation);
                return ExitCodes.ConditionFailed;
            }
        }

        if (clusters is [] || clusters.Contains(end.Cluster.ToString()))
        {
            return ExitCodes.Ok;
        }

        await errors.WriteLineAsync($"'{place.Name}' is the backup of another cluster, which the running regions would never follow. "
            + "Correct restore.url, or restore this backup with a new release.", cancellation);
        return ExitCodes.Error;
    }
}
