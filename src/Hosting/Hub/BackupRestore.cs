using Microsoft.Extensions.Logging;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Makes the data of a hub node out of the backup that <c>qs restore</c> put into its data directory.
/// </summary>
/// <remarks>
/// Crash safety: the database is built aside and gets its place by a rename, after which the node is made the hub's only member. Only then the backup is
/// deleted. Before the rename everything begins again; after it only what is left is done.
/// </remarks>
internal sealed partial class BackupRestore(NodeSettings settings, DataDirectory directory, TimeProvider time, Func<ulong> random, ILogger<BackupRestore> logger)
{
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(10);

    private readonly string _source = Path.Combine(directory.Path, BackupReader.RestoreDirectory);

    private string PlanPath => Path.Combine(_source, BackupReader.PlanFile);

    private string BuildPath => Path.Combine(_source, "build");

    /// <summary>True where the node is to begin with a backup, also if <c>qs restore</c> has not copied all of it.</summary>
    public bool IsWanted => File.Exists(PlanPath) || (Directory.Exists(_source) && !Directory.Exists(directory.DatabasePath));

    /// <summary>Returns when the node has its data. Long and blocking. Throws <see cref="StorageException"/>.</summary>
    public void Run(CancellationToken cancellation)
    {
        if (!File.Exists(PlanPath))
        {
            throw new StorageException(
                StorageFault.Foreign,
                $"The restore into '{directory.Path}' is not complete. Run 'qs restore' again: it resumes. To start an empty hub instead, delete '{_source}'.");
        }

        try
        {
            if (!Directory.Exists(directory.DatabasePath))
            {
                Build(RestorePlan.Parse(File.ReadAllText(PlanPath)), cancellation);
            }

            RestoredHub.Form(directory.RaftPath, settings.NodeId, settings.HubMembers);

            // Without the plan the rest is of no meaning.
            File.Delete(PlanPath);
            DirectorySync.Flush(_source);
            Directory.Delete(_source, recursive: true);
        }
        catch (Exception e) when (e is MalformedDataException or FormatException)
        {
            throw new StorageException(StorageFault.Corrupt, $"The backup in '{_source}' cannot be restored: {e.Message} Empty the data directory and run 'qs restore' again.", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(StorageFault.Io, $"Cannot restore the backup in '{_source}': {e.Message}", e);
        }
    }

    private void Build(RestorePlan plan, CancellationToken cancellation)
    {
        if (Directory.Exists(BuildPath))
        {
            Directory.Delete(BuildPath, recursive: true);
        }

        string built;
        using (var aside = DataDirectory.Take(BuildPath))
        {
            using var store = NodeRuntime.OpenStore(settings.ToRuntime(), aside);
            var progress = Fill(store, plan, cancellation);
            foreach (var kept in KeptChanges.All)
            {
                KeptChangesInstaller.Install(store, kept.Keyspace, kept.Read(_source));
            }

            WriteRoster(store, plan, cancellation);
            if (plan.IsCopy)
            {
                LogCopy(progress.Cluster);
            }

            LogRestored(progress.Position.Revision.Value, store.Corrections.ToDate(progress.LogTime));
            built = aside.DatabasePath;
        }

        Directory.Move(built, directory.DatabasePath);
        DirectorySync.Flush(directory.Path);
    }

    /// <summary>
    /// A copy has the rows of the original's machines. It retires them, so that a restore of the copy expects none either.
    /// </summary>
    private void WriteRoster(NodeStore store, RestorePlan plan, CancellationToken cancellation)
    {
        var (cluster, joined) = (store.Progress.Cluster, JoinedMachines.EntriesOf(store));
        var entries = plan.IsCopy
            ? joined.Select(entry => entry with { IsRetired = true })
            : joined.Union(BackupRoster.Read(new BackupDirectory(_source), cluster, warn: null, cancellation));
        NodeRoster.Write(directory.Path, cluster, entries);
    }

    private StoreProgress Fill(NodeStore store, RestorePlan plan, CancellationToken cancellation)
    {
        var revision = plan.Revision;
        var files = BackupFile.Select(BackupFile.List(_source), revision) ?? throw new MalformedDataException($"It does not have revision {revision}.");
        var (total, done) = (files.Sum(file => new FileInfo(Path.Combine(_source, file.Name)).Length), 0L);
        var (forecast, reportedAt) = (new Forecast(time), time.GetTimestamp());
        BackupInstaller? installer = null;
        try
        {
            foreach (var file in files)
            {
                using var stream = new FileStream(Path.Combine(_source, file.Name), FileMode.Open, FileAccess.Read, FileShare.Read, 1 << 20, FileOptions.SequentialScan);
                BackupStream.ReadStart(stream);
                foreach (var part in BackupStream.ReadParts(stream))
                {
                    cancellation.ThrowIfCancellationRequested();
                    var progress = forecast.Describe((done += part.Length) / (double)total);
                    if (time.GetElapsedTime(reportedAt) >= ReportPeriod)
                    {
                        reportedAt = time.GetTimestamp();
                        LogProgress(progress);
                    }

                    if (installer is null)
                    {
                        installer = new(store, part.Span);
                    }
                    else if (file.IsState)
                    {
                        installer.AddState(part.Span);
                    }
                    else if (!installer.AddChanges(part.Span, revision))
                    {
                        break;
                    }
                }
            }

            var before = store.Progress.Position.History;
            var cluster = plan.IsCopy ? new ClusterUuid(random(), random()) : store.Progress.Cluster;
            return installer!.Complete(cluster, before.Restored(time.GetUtcNow(), random()), EntryApplier.SupportedFeatureLevel);
        }
        finally
        {
            installer?.Dispose();
        }
    }

    [LoggerMessage(1, LogLevel.Information, "Restored revision {Revision} of {Time:u} from a backup. This node is the only member of a new hub; the others join when they start with empty data directories")]
    private partial void LogRestored(long revision, DateTimeOffset time);

    [LoggerMessage(3, LogLevel.Information, "Restoring a backup: {Progress}")]
    private partial void LogProgress(string progress);

    [LoggerMessage(2, LogLevel.Information, "This hub is a copy. Its cluster id is {Cluster}")]
    private partial void LogCopy(ClusterUuid cluster);
}
