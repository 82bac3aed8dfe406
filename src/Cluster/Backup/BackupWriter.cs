using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>What a backup has after a run.</summary>
/// <param name="File">The file that was written; null where nothing had changed.</param>
/// <param name="Revision">Everything up to here can be restored.</param>
/// <param name="Time">Of the last change.</param>
/// <param name="Bytes">Size of the file.</param>
internal sealed record BackupRun(
    string? File,
    Revision Revision,
    DateTimeOffset Time,
    long Bytes)
{
    internal TimeCorrections Corrections { get; init; } = TimeCorrections.None;

    /// <summary>After a state that was resumed: the file with what has changed since it, if anything has.</summary>
    internal BackupRun? Later { get; init; }

    /// <summary>Why the backup could not be restored before this run, which has therefore written a state; null if it could.</summary>
    internal string? Repaired { get; init; }

    /// <summary>The node that was read, as it was at the start of the run.</summary>
    internal SourceDescription? Source { get; init; }

    /// <summary>Why the hub may have writes that the backup lacks; null if the node was in sync with a leader.</summary>
    internal string? Shortfall => Source is { } node && !(node.Age <= Diagnosis.MaxLag)
        ? $"The backup is complete up to revision {(Later ?? this).Revision}, but {node.Node} is not in sync with a leader of the hub, "
            + "which may have later writes. Unless the hub is lost, back up a node that is in sync."
        : null;
}

/// <summary>
/// Writes backups of a cluster: the state first, then only what changed since. Writes go on meanwhile. Any node can be asked, of the hub or
/// of a region, that has all keyspaces.
/// </summary>
internal sealed class BackupWriter(IReadOnlyList<string> gateways, TimeProvider time, ILoggerFactory loggers)
{
    /// <summary>How long the first gateway may take to answer. Default 10 s.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Certificate of the caller, with its key and <c>ca.pem</c> beside it; null for a cluster without TLS.</summary>
    public string? Certificate { get; init; }

    /// <inheritdoc cref="AdminConnection.Relay"/>
    internal IAdminRelay? Relay { get; init; }

    /// <summary>A run writes the whole state if the newest one is this old and has changes after it; null for never.</summary>
    internal TimeSpan? FullEvery { get; init; }

    /// <summary>After a restore, a run starts a new backup in a folder of the place, instead of failing.</summary>
    internal bool FollowsRestore { get; init; }

    internal BackupProgress? Progress { get; init; }

    /// <summary>Where the node of an unfinished state is looked for; null for the gateways.</summary>
    internal IReadOnlyList<string>? Alternatives { get; init; }

    /// <summary>Is told how the times of the cluster were corrected, before anything is written.</summary>
    internal Action<TimeCorrections>? OnTransfer { get; init; }

    /// <summary>
    /// Adds what changed since the last run, or the whole state if there is no backup or it cannot be restored. A file gets its name when it is whole and on disk. Throws
    /// <see cref="QuicksilverException"/> where no node answers or the node refuses, <see cref="InvalidDataException"/> where the directory has the backup of
    /// another cluster, and <see cref="IOException"/>. If the node is not in sync with the hub, it saves what the node has, and then throws
    /// <see cref="QuicksilverException"/>.
    /// </summary>
    /// <param name="directory">Is created if it is missing. Its parent must exist.</param>
    /// <param name="full">Write the whole state again: a restore has less to apply then, and what is older can be deleted.</param>
    /// <param name="onBytes">Hears how much was written so far.</param>
    public async Task<BackupRun> WriteAsync(string directory, bool full, Action<long>? onBytes, CancellationToken cancellation)
    {
        var run = await WriteAsync(new BackupDirectory(directory), full, onBytes, cancellation).ConfigureAwait(false);
        return run.Shortfall is { } why ? throw new QuicksilverException(QuicksilverErrorCode.Unavailable, why) : run;
    }

    /// <summary>How far the node is that a run would read. Throws <see cref="QuicksilverException"/>.</summary>
    internal async Task<SourceDescription> DescribeAsync(CancellationToken cancellation)
    {
        await using var connection = Connect();
        var source = BackupSource.Of(await connection.Link.ConnectAsync(Timeout, cancellation).ConfigureAwait(false), time.GetUtcNow());
        return await source.DescribeAsync(time, cancellation).ConfigureAwait(false);
    }

    private AdminConnection Connect(IReadOnlyList<string>? to = null) =>
        new(to ?? gateways, Certificate, time, loggers)
        {
            Relay = Relay, Target = AdminTarget.AllData, ResponseTimeout = BackupSource.CallTimeout,
        };

    private static ValueTask CloseAsync(AdminConnection? connection) => connection is null ? default : connection.DisposeAsync();

    /// <summary>Writes a backup to any place.</summary>
    internal async Task<BackupRun> WriteAsync(IBackupPlace root, bool full, Action<long>? onBytes, CancellationToken cancellation)
    {
        root.Prepare(time.GetUtcNow());
        var place = BackupHistories.Newest(root, cancellation);
        var chain = await BackupChain.CheckAsync(place, cancellation).ConfigureAwait(false);
        await using var connection = Connect();
        var session = await connection.Link.ConnectAsync(Timeout, cancellation).ConfigureAwait(false);
        var source = BackupSource.Of(session, time.GetUtcNow());
        AdminConnection? later = null;
        async Task<BackupSource> ReconnectAsync(string gateway, NodeId name, CancellationToken stop)
        {
            // A new one for each try: a gateway may stand for several nodes.
            await CloseAsync(later).ConfigureAwait(false);
            later = Connect([gateway]);
            return BackupSource.Of(await later.Link.ConnectAsync(Timeout, stop).ConfigureAwait(false), name);
        }

        try
        {
            var node = await source.DescribeAsync(time, cancellation).ConfigureAwait(false);
            var corrections = TimeCorrections.Parse(node.Corrections);
            full = full
                || (FullEvery is { } period && BackupRetention.IsFullDue(place, period, time.GetUtcNow(), corrections, cancellation));
            if (FollowsRestore && chain.Origin is { } origin
                && BackupHistories.Successor(root, origin, node.Cluster, node.Position.History) is { } successor)
            {
                (place, chain) = (successor, BackupChain.None);
            }

            if (place != root)
            {
                place.Prepare(time.GetUtcNow());
            }

            var transfer = new BackupTransfer(source, node, place, time, onBytes)
            {
                Corrections = corrections, Gateways = new(Alternatives ?? gateways, ReconnectAsync), Progress = Progress,
            };
            OnTransfer?.Invoke(corrections);
            var run = await transfer.RunAsync(chain, full, cancellation).ConfigureAwait(false);
            return run with { Source = node };
        }
        finally
        {
            await CloseAsync(later).ConfigureAwait(false);
        }
    }
}
