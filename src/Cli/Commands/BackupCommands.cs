using System.CommandLine;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli.Blobs;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Streams;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Cli.Commands;

/// <summary><c>qs backup</c>, <c>qs backup verify</c> and <c>qs restore</c></summary>
internal static class BackupCommands
{
    private const string AboutCopy =
        "The copy is another cluster, and logs its id when it starts. Its replicas need empty data directories, and its "
        + "backup needs a place of its own. Credentials files name the cluster: issue new ones with 'qs access key'. "
        + "Secrets work in both clusters.";

    private const string AboutReplacement =
        "This hub replaces the original hub, which stops accepting writes when it learns of the restore. For a test, use --copy.";

    public static Command Backup(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var directory = PlaceArgument("directory");
        var full = new Option<bool>("--full") { Description = "Write the whole state again, not only what changed. Older files can then be deleted" };
        var fullEvery = DurationOption("--full-every", "Write the whole state again if the newest one is this old, such as 7d");
        var keep = DurationOption("--keep", "After the backup, delete the files that no restore within this time needs, such as 30d");
        var follow = new Option<bool>("--follow-restore") { Description = "If the hub was restored, start a new backup in a folder restored-TIME, instead of failing" };
        var newest = new Option<bool>(NewestSource.OptionName)
        {
            Description = "Ask the nodes at all addresses of all gateways, and read the one that has the most writes",
        };
        var startOver = new Option<bool>(KnownBackups.OptionName) { Description = "Start a new backup in a directory whose earlier backup is gone" };
        var backup = add(
            new Verb(
                "backup", Needs.Backup.WithUrls,
                "Backs up all keyspaces while writes continue: the first run writes the whole state, later ones what has changed since",
                "qs backup /backups/prod", "qs backup https://ACCOUNT.blob.core.windows.net/CONTAINER/prod --full-every 7d --keep 30d")
            { directory, full, fullEvery, keep, follow, newest, startOver },
            BackupPlaces.With(directory, async (parsed, run, place) =>
            {
                if (parsed.GetValue(keep) is { } age && Durations.Parse(age) == TimeSpan.Zero)
                {
                    run.Warn($"--keep {age} deletes every file before the newest state. To keep all files, leave --keep out.");
                }

                var source = parsed.GetValue(newest) ? await NewestSource.FindAsync(run) : null;
                using var line = new ProgressLine(run);
                TimeCorrections? times = null;
                var writer = new BackupWriter(source is null ? run.Gateways : [source.Gateway], run.Time, NullLoggerFactory.Instance)
                {
                    Timeout = run.Deadline, Certificate = run.Certificate, FollowsRestore = parsed.GetValue(follow), Relay = run.Relay,
                    FullEvery = parsed.GetValue(fullEvery) is { } period ? Durations.Parse(period) : null, Progress = ProgressOn(line, run),
                    Alternatives = source is null ? null : [.. run.Gateways.Except(source.Silent)],
                    OnTransfer = corrections => times = corrections,
                };
                var known = new KnownBackups(run.Around.LoginPath, place);
                if (!parsed.GetValue(startOver))
                {
                    await known.RequireKeptAsync(writer, run.Cancellation);
                }

                var (done, deleted) = await BackupRoom.WriteAsync(
                    () => writer.WriteAsync(place, parsed.GetValue(full), null, run.Cancellation),
                    () => times is not null && parsed.GetValue(keep) is { } needed
                        ? BackupRetention.Prune(place, Durations.Parse(needed), TimeProvider.System.GetUtcNow(), times, run.Cancellation)
                        : 0);
                line.Clear();
                known.Remember(done.Source!.Cluster);
                deleted += parsed.GetValue(keep) is { } kept ? Prune(place, Durations.Parse(kept), done, run.Cancellation) : 0;
                if (run.Json)
                {
                    run.WriteJson(json =>
                    {
                        json.WriteString("file", done.File);
                        json.WriteNumber("revision", done.Revision.Value);
                        json.WriteString("time", Text(done.Time));
                        json.WriteNumber("bytes", done.Bytes);
                        json.WriteNumber("deleted", deleted);
                        if (done.Repaired is { } defect)
                        {
                            json.WriteString("repaired", defect);
                        }

                        if (done.Later is { } later)
                        {
                            json.WriteString("laterFile", later.File);
                            json.WriteNumber("laterRevision", later.Revision.Value);
                        }
                    });
                }
                else
                {
                    foreach (var one in new[] { done, done.Later }.OfType<BackupRun>())
                    {
                        run.WriteLine(one.File is null
                            ? $"{(done.Shortfall is null ? "nothing has changed" : "the node has received nothing")} since revision {one.Revision}"
                            : $"backed up to revision {one.Revision} ({Text(one.Time)}): {one.File}, {Size(one.Bytes)}");
                    }

                    if (deleted > 0)
                    {
                        var first = BackupHistories.Newest(place, run.Cancellation).List(run.Cancellation).First(file => file.IsState);
                        run.WriteLine($"deleted {deleted} old {(deleted == 1 ? "file" : "files")}; the backup now starts at revision {first.Last}");
                    }
                }

                if (done.Shortfall is { } shortfall)
                {
                    await run.Errors.WriteLineAsync($"qs: {shortfall}");
                    return ExitCodes.Differs;
                }

                return ExitCodes.Ok;
            }));
        backup.Subcommands.Add(Verify(add));
        return backup;
    }

    private static BackupProgress ProgressOn(ProgressLine line, Invocation run) => new((step, share, bytes) => line.Show(step, share, () => Size(bytes)))
    {
        OnWait = why =>
        {
            line.Clear();
            run.Warn(why);
        },
    };

    private static int Prune(IBackupPlace place, TimeSpan keep, BackupRun done, CancellationToken cancellation)
    {
        try
        {
            return BackupRetention.Prune(place, keep, TimeProvider.System.GetUtcNow(), done.Corrections, cancellation);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new IOException($"The backup is complete up to revision {done.Revision}, but --keep failed. {e.Message}", e);
        }
    }

    private static Command Verify(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var directory = PlaceArgument("directory");
        var exact = ExactOption();
        var at = Moment.OptionWithEnd("--at", "Read only the files that a restore of this state needs");
        return add(
            new Verb(
                "verify", Needs.Local.WithUrls, "Reads a backup and checks every block and record. Needs no node",
                "qs backup verify /backups/prod", "qs backup verify /backups/prod --at end") { directory, at, exact },
            WithNewest(directory, exact, (parsed, run, place) =>
            {
                var code = ExitCodes.NotFound;
                var then = Moment.InBackup(parsed.GetValue(at));
                using var line = new ProgressLine(run);
                var files = parsed.GetValue(at) is null
                    ? BackupReader.Check(place, run.Cancellation, ProgressOn(line, run))
                    : BackupReader.CheckRestore(place, then.Revision, then.Time, run.Cancellation, ProgressOn(line, run));
                foreach (var file in files)
                {
                    line.Clear();
                    code = file.Problem is not null ? ExitCodes.Error : code == ExitCodes.NotFound ? ExitCodes.Ok : code;
                    if (run.Json)
                    {
                        run.WriteJson(json =>
                        {
                            json.WriteString("file", file.Name);
                            json.WriteNumber("revision", file.Revision.Value);
                            json.WriteString("time", Text(file.Time));
                            json.WriteNumber("bytes", file.Bytes);
                            json.WriteString("problem", file.Problem);
                        });
                    }
                    else if (file.Problem is null)
                    {
                        run.WriteLine($"{file.Name}  {Text(file.Time)}  {Size(file.Bytes)}  ok");
                    }
                    else
                    {
                        run.Errors.WriteLine($"qs: {file.Name} cannot be used: {file.Problem}");
                    }
                }

                if (code == ExitCodes.NotFound)
                {
                    run.Errors.WriteLine($"qs: '{place.Name}' has no backup.");
                }

                return Task.FromResult(code);
            }));
    }

    public static Command Restore(Func<Command, Func<ParseResult, Invocation, Task<int>>, Command> add)
    {
        var backup = PlaceArgument("backup");
        var data = new Argument<string>("data") { Description = "Empty data directory of the first node of the new hub" };
        var at = Moment.OptionWithEnd("--at", "State to restore, by default the end of the backup");
        var copy = new Option<bool>("--copy")
        {
            Description = "Make another cluster, for a test or for staging. Without it the new hub replaces the old one",
        };
        var acceptLoss = new Option<bool>(RunningNodes.OptionName)
        {
            Description = "Restore without asking the nodes, even if the old hub runs or a node has writes that the backup lacks",
        };
        var ignore = RestoredAccessReport.IgnoreOption();
        var exact = ExactOption();
        return add(
            new Verb(
                "restore", Needs.Local.WithUrls,
                "Copies a backup into an empty data directory. The hub node that starts with it becomes a new hub",
                "qs restore /backups/prod /var/lib/quicksilver/staging-0 --copy",
                "qs restore /backups/prod /var/lib/quicksilver/hub-0", "qs restore /backups/prod /var/lib/quicksilver/hub-0 --at 2026-12-24T08:00:00Z")
            { backup, data, copy, at, acceptLoss, ignore, exact },
            WithNewest(backup, exact, async (parsed, run, place) =>
            {
                var then = Moment.InBackup(parsed.GetValue(at));
                var access = new RestoredAccess(keepsRevocations: !parsed.GetValue(ignore)) { IsCopy = parsed.GetValue(copy) };
                RestoreCopy.RequireEmpty(parsed.GetRequiredValue(data));
                if (!access.IsCopy && !parsed.GetValue(acceptLoss) && !await RunningNodes.PermitRestoreAsync(run, place))
                {
                    return ExitCodes.ConditionFailed;
                }

                using var progress = new ProgressLine(run);
                var done = BackupReader.PrepareRestore(
                    place, parsed.GetRequiredValue(data), then.Revision, then.Time, run.Cancellation, access, ProgressOn(progress, run));
                progress.Clear();
                RestoredAccessReport.Write(run, access);
                if (run.Json)
                {
                    run.WriteJson(json =>
                    {
                        json.WriteNumber("revision", done.Revision.Value);
                        json.WriteString("time", Text(done.Time));
                        json.WriteBoolean("copy", access.IsCopy);
                        RestoredAccessReport.Write(json, access);
                        RestoredLayoutReport.Write(json, access);
                    });
                }
                else
                {
                    foreach (var line in RestoredLayoutReport.Lines(access).Append(access.IsCopy ? AboutCopy : AboutReplacement))
                    {
                        run.WriteLine(line);
                    }

                    run.WriteLine(
                        $"Prepared the restore of revision {done.Revision} ({Text(done.Time)}). "
                            + "To finish it, start a hub node with this data directory.");
                }

                return ExitCodes.Ok;
            }));
    }

    /// <summary>Runs a command on the backup of the hub that was restored last, and says so if that is in a folder.</summary>
    private static Func<ParseResult, Invocation, Task<int>> WithNewest(
        Argument<string> argument, Option<bool> exact, Func<ParseResult, Invocation, IBackupPlace, Task<int>> command) =>
        BackupPlaces.With(argument, (parsed, run, root) =>
        {
            var place = parsed.GetValue(exact) ? root : BackupHistories.Newest(root, run.Cancellation);
            if (place != root)
            {
                run.Errors.WriteLine($"qs: reading '{place.Name}', the backup since the last restore. For an earlier one, name its folder or add --exact.");
            }

            return command(parsed, run, place);
        });

    private static Option<bool> ExactOption() => new("--exact") { Description = "Read the files in this place itself, not those in its newest folder restored-TIME" };

    private static Option<string?> DurationOption(string name, string description) => new(name) { Description = description, HelpName = "DURATION", Validators = { TimeOptions.CheckDuration } };

    private static Argument<string> PlaceArgument(string name) => new(name) { Description = $"Where the backup is: {BackupPlaces.Forms}" };

    private static string Text(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    private static string Size(long bytes) => bytes < 1 << 20
        ? string.Create(CultureInfo.InvariantCulture, $"{(bytes + 1023) >> 10:N0} KiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes >> 20:N0} MiB");
}
