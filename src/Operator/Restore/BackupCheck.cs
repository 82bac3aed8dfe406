using Quicksilver.Cli;
using Quicksilver.Cli.Blobs;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>What the first Job of a restore does, while the hub still runs.</summary>
internal static class BackupCheck
{
    private const int TimeoutSeconds = 60;

    /// <summary>Returns the exit code.</summary>
    /// <param name="clusters">See <see cref="RestoreRules.ClustersOfRegions"/>. If it is empty, any cluster is accepted.</param>
    public static async Task<int> RunAsync(
        string backup, string at, string[] clusters, Stream output, TextWriter errors, CancellationToken cancellation)
    {
        var code = await QsCommand.RunAsync(["backup", "verify", backup, "--at", at, "--timeout", $"{TimeoutSeconds}"], output, errors);
        if (code != ExitCodes.Ok || clusters is [])
        {
            return code;
        }

        var root = BackupPlaces.Of(backup, new(TimeSpan.FromSeconds(TimeoutSeconds), TimeProvider.System));
        var place = BackupHistories.Newest(root, cancellation);
        var end = place.List(cancellation).Reverse().Select(file => BackupEnds.Peek(place, file, BackupStream.ReadEnd, cancellation))
            .FirstOrDefault(position => position is not null);
        if (end is null || clusters.Contains(end.Cluster.ToString()))
        {
            return ExitCodes.Ok;
        }

        await errors.WriteLineAsync($"'{place.Name}' is the backup of another cluster, which the running regions would never follow. "
            + "Correct restore.url, or restore this backup with a new release.");
        return ExitCodes.Error;
    }
}
